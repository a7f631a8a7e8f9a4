// Asks the members of the cluster for their status while a page is open.

import { type AskedMember, clusterFacts } from '../common/client/cluster-facts.ts';
import type { ClusterFacts } from '../common/client/member-facts.ts';
import type { Clock, Timer } from '../common/runtime/clock.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { Member, StatusResponse } from '../common/wire/api/generated/messages.ts';

const pauseMs = 5_000;
/** More than any cluster has; protects against a list that is wrong. */
const membersMax = 32;

/** Both calls reject in their own time: they have deadlines. */
export interface ClusterSource {
  members(): Promise<readonly Member[]>;
  statusOf(member: Member): Promise<StatusResponse>;
}

export class ClusterWatch {
  readonly #source: ClusterSource;
  readonly #clock: Clock;
  readonly #onFacts: () => void;
  #members: readonly Member[] = [];
  #facts: ClusterFacts | undefined;
  #timer: Timer | undefined;
  /** Counts starts, so that an answer from before a stop is ignored. */
  #run = 0;

  constructor(source: ClusterSource, clock: Clock, onFacts: () => void) {
    this.#source = source;
    this.#clock = clock;
    this.#onFacts = onFacts;
  }

  /** The latest facts; undefined until the first are known. */
  get facts(): ClusterFacts | undefined {
    return this.#facts;
  }

  start(): void {
    void this.#look(++this.#run);
  }

  stop(): void {
    this.#run++;
    this.#timer?.cancel();
  }

  async #look(run: number): Promise<void> {
    const facts = await this.#ask();
    if (run !== this.#run) return;
    this.#facts = facts;
    this.#onFacts();
    this.#timer = this.#clock.after(pauseMs, () => void this.#look(run));
  }

  async #ask(): Promise<ClusterFacts> {
    let problem: string | undefined;
    try {
      this.#members = (await this.#source.members()).slice(0, membersMax);
    } catch (error) {
      problem = messageOf(error);
    }
    const asked = await Promise.all(this.#members.map((member) => askMember(this.#source, member)));
    const facts = withSilence(clusterFacts({ at: this.#clock.wallMs(), asked }), this.#facts);
    return problem === undefined ? facts : { ...facts, problem };
  }
}

/** Never rejects. */
export async function askMember(source: ClusterSource, member: Member): Promise<AskedMember> {
  try {
    return { member, status: await source.statusOf(member) };
  } catch (error) {
    return { member, status: error instanceof Error ? error : new Error(String(error)) };
  }
}

/** Adds since when members have been silent, as far as the facts before show it. */
function withSilence(facts: ClusterFacts, before: ClusterFacts | undefined): ClusterFacts {
  const members = facts.members.map((member) => {
    const was = before?.members.find(({ id }) => id === member.id);
    if (member.role !== 'silent' || was === undefined) return member;
    const silentSince = was.role === 'silent' ? was.silentSince : facts.at;
    return silentSince === undefined ? member : { ...member, silentSince };
  });
  return { ...facts, members };
}
