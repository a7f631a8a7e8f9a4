// The parts of one datacenter's registry that are wanted here. Routes, placements, blocked queries
// and open dashboards hold a subscription while they last. Every other answer only uses one, which
// then lingers. Whatever has a subscription is followed.

import type { Clock } from '../../common/runtime/clock.ts';
import type { ServiceTopic, Topic } from '../catalog/source.ts';
import { labelOfService } from '../records/names/dns-label.ts';

const lingerMs = 86_400_000;
/** The whole registry is costly. This is longer than a blocking query may wait. */
const wholeLingerMs = 15 * 60_000;
/** A node that is asked for again within this time is worth a watch. */
const glanceLingerMs = 60_000;

/** The label of a service. All other keys begin with a colon, which no label has. */
export function keyOfTopic(topic: Topic): string {
  if (typeof topic === 'string') return `:${topic}`;
  if ('node' in topic) return `:${topic.isFailed ? 'failed-node' : topic.glance ? 'glance' : 'node'}:${topic.node}`;
  return topic.isFailed === true ? `:failed:${labelOfService(topic.service)}` : labelOfService(topic.service);
}

interface Subscription {
  readonly topic: Topic;
  holders: number;
  /** Undefined if it has only been held. It then does not linger, so a wrong name costs nothing. */
  usedAtMs: number | undefined;
}

export class Subscriptions {
  /** Called for each topic that is new. */
  onAdded: (topic: Topic) => void = () => {};
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #byKey = new Map<string, Subscription>();
  #serviceCount = 0;
  #nodeCount = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  get serviceCount(): number {
    return this.#serviceCount;
  }

  get nodeCount(): number {
    return this.#nodeCount;
  }

  topics(): readonly Topic[] {
    return Array.from(this.#byKey.values(), ({ topic }) => topic);
  }

  services(): readonly ServiceTopic[] {
    return this.topics().filter(isService);
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  /** The key must have a subscription. */
  topicOf(key: string): Topic {
    return this.#byKey.get(key)!.topic;
  }

  /** Whether an answer has used it, and not only a holder. */
  wasUsed(key: string): boolean {
    return this.#byKey.get(key)?.usedAtMs !== undefined;
  }

  use(topic: Topic, key = keyOfTopic(topic)): void {
    (this.#byKey.get(key) ?? this.#add(key, topic)).usedAtMs = this.#clock.monotonicMs();
  }

  /** Returns a function that lets go. Further calls of it do nothing. */
  hold(topic: Topic): () => void {
    const key = keyOfTopic(topic);
    let held: Subscription | undefined = this.#byKey.get(key) ?? this.#add(key, topic);
    held.holders++;
    return () => {
      if (held !== undefined) held.holders--;
      held = undefined;
    };
  }

  /** Removes those that nobody holds or has used lately, and returns their topics. */
  sweep(): readonly Topic[] {
    const nowMs = this.#clock.monotonicMs();
    const ended: Topic[] = [];
    for (const [key, { holders, topic, usedAtMs = Number.NEGATIVE_INFINITY }] of this.#byKey) {
      if (holders > 0 || nowMs - usedAtMs <= lingerMsOf(topic)) continue;
      this.#byKey.delete(key);
      this.#count(topic, -1);
      ended.push(topic);
    }
    return ended;
  }

  #add(key: string, topic: Topic): Subscription {
    const subscription = { topic, holders: 0, usedAtMs: undefined };
    this.#byKey.set(key, subscription);
    this.#count(topic, 1);
    this.onAdded(topic);
    return subscription;
  }

  #count(topic: Topic, by: 1 | -1): void {
    if (isService(topic)) this.#serviceCount += by;
    else if (typeof topic !== 'string' && 'node' in topic) this.#nodeCount += by;
  }
}

function lingerMsOf(topic: Topic): number {
  if (typeof topic === 'string') return topic === 'everything' ? wholeLingerMs : lingerMs;
  return 'node' in topic && topic.glance !== undefined ? glanceLingerMs : lingerMs;
}

function isService(topic: Topic): topic is ServiceTopic {
  return typeof topic !== 'string' && 'service' in topic && topic.isFailed !== true;
}
