// A mirror of a part of the registry. To its receiver it looks like the mirror of the whole: one
// snapshot, then changes. It always follows the directory of names, the keeper's key, the format,
// drained nodes, and datacenters and policies; services and nodes are added on demand.

import { Event, EventEventType, KeyValue } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { createMirror, type Mirror, type MirrorOptions, type MirrorState } from '../../common/client/mirror.ts';
import { WatchStream } from '../../common/client/watch-stream.ts';
import { silentLogger } from '../../common/log.ts';
import type { KeeperState } from '../catalog/keeper-patience.ts';
import { deletion } from '../catalog/silent-instances.ts';
import type { ServiceTopic, Topic } from '../catalog/source.ts';
import { labelOfService } from '../model/dns-label.ts';
import { drainedNodesPrefix } from '../model/drained-instances.ts';
import { failedNodesPrefix, failedPrefix } from '../model/failed-records.ts';
import { isCatchingUp, keeperKey } from '../model/keeper-keys.ts';
import { formatKey } from '../model/key-format.ts';
import { nodesPrefix } from '../model/key-layout.ts';
import { routingPrefix } from '../model/routing-keys.ts';
import { namesPrefix } from '../model/service-names.ts';
import { FollowedService, type OpenMirror } from './followed-service.ts';
import { NameFinder, type NameFinderOptions } from './name-finder.ts';
import { keyOfTopic } from './subscriptions.ts';

export interface PartialMirrorOptions extends MirrorOptions, Pick<NameFinderOptions, 'onFound' | 'onLookedFor'> {
  readonly service: Service;
  readonly prefix: string;
  readonly holdsExpired: boolean;
  readonly isCandidate?: () => boolean;
  /** The directory has been read: the receiver now says what belongs to the snapshot. */
  readonly onDirectory: () => void;
  /** After the snapshot: `keysRead` has changed. `label`: the service that was read, if it is one. */
  readonly onCoverage: (label: string | undefined, revision: number) => void;
  /** The store counts its revisions from a lower one. The receiver must replace this mirror. */
  readonly onRestart: () => void;
}

/** Keys that are passed on as they are. */
interface Copied {
  readonly mirror: Mirror;
  readonly kvs: Map<string, KeyValue>;
}

export class PartialMirror implements Mirror {
  state: MirrorState = 'loading';
  revision = 0;
  /** The snapshot has been delivered. */
  isLoaded = false;
  /** The keys of the topics that the snapshot had. */
  keysOfSnapshot: readonly string[] = [];
  readonly names: NameFinder;
  readonly #options: PartialMirrorOptions;
  readonly #stream: WatchStream;
  readonly #mirrors = new Set<Mirror>();
  /** By label, then by name. */
  readonly #services = new Map<string, Map<string, FollowedService>>();
  /** By the key of their topic, then by prefix. The empty key has those that are always followed. */
  readonly #copies = new Map<string, Map<string, Copied>>();
  #hasDirectory = false;
  #isClosed = false;

  constructor(options: PartialMirrorOptions) {
    const { prefix } = options;
    this.#options = options;
    this.#stream = new WatchStream(options.service, { ...options, asksProgress: true });
    this.names = new NameFinder({ ...options, onFound: (...found) => this.#isClosed || options.onFound(...found) });
    for (const key of [keeperKey(prefix), formatKey(prefix)]) {
      this.#copy('', key, { key: Buffer.from(key), rangeEnd: Buffer.from(`${key}\0`) });
    }
    for (const each of [routingPrefix(prefix), drainedNodesPrefix(prefix)]) this.#copy('', each);
    this.#followDirectory();
  }

  /** The names that are followed for a label, with their progress. */
  followed(label: string): readonly FollowedService[] {
    return [...(this.#services.get(label)?.values() ?? [])];
  }

  /** Whether a name with this label is being looked for or read. */
  isReading(label: string): boolean {
    return this.names.isLookingFor(label) || this.followed(label).some(({ isLoaded }) => !isLoaded);
  }

  /** The keys of the topics that have been delivered. */
  keysRead(): readonly string[] {
    const labels = [...this.#services.keys()].filter((label) => this.followed(label).some(({ isLoaded }) => isLoaded));
    const copied = [...this.#copies].filter(([, byPrefix]) => [...byPrefix.values()].every(isRead));
    return [...labels, ...copied.map(([key]) => key).filter((key) => key !== '')];
  }

  /** Does nothing before the directory has been read. Follows all spellings of a service's name. */
  follow(topic: 'nodes' | ServiceTopic): void {
    const { prefix } = this.#options;
    if (!this.#hasDirectory) return;
    const key = keyOfTopic(topic);
    if (topic === 'nodes') {
      for (const each of [nodesPrefix(prefix), failedNodesPrefix(prefix)]) this.#copy(key, each);
      return;
    }
    const label = labelOfService(topic.service);
    const listed = this.names.namesOf(label);
    if (listed.length === 0 && this.names.isUnkept && !this.#services.has(label)) this.names.lookFor(topic.service);
    for (const name of listed.length > 0 ? listed : [topic.service]) {
      if (topic.isFailed === true) this.#copy(key, failedPrefix(name, prefix));
      else this.#followService(label, name);
    }
  }

  drop(topics: readonly Topic[]): void {
    const events = topics.map(keyOfTopic).flatMap((key) => {
      const services = this.followed(key).flatMap((followed) => followed.close());
      const copies = [...(this.#copies.get(key)?.values() ?? [])];
      for (const { mirror } of copies) mirror.close();
      this.#services.delete(key);
      this.#copies.delete(key);
      return [...services, ...copies.flatMap(({ kvs }) => [...kvs.values()].map((kv) => deletion(kv.key, 0)))];
    });
    this.#options.onCoverage(undefined, this.revision);
    this.#pass(events);
    this.#review();
  }

  close(): void {
    this.#isClosed = true;
    for (const label of this.#services.keys()) for (const followed of this.followed(label)) followed.close();
    for (const mirror of this.#mirrors) mirror.close();
  }

  get #keeperRecord(): KeyValue | undefined {
    return this.#copies.get('')?.get(keeperKey(this.#options.prefix))?.kvs.values().next().value;
  }

  #keeperState(): KeeperState {
    const record = this.#keeperRecord;
    if (record !== undefined && !isCatchingUp(record.value)) return 'current';
    return record !== undefined || this.#options.isCandidate?.() === true ? 'expected' : 'none';
  }

  #followService(label: string, name: string): void {
    const byName = this.#services.get(label) ?? new Map<string, FollowedService>();
    if (byName.has(name)) return;
    const followed = new FollowedService({
      ...this.#options,
      name,
      keeperState: () => this.#keeperState(),
      open: (options) => this.#open(options),
      onChange: (events, isFirst) => {
        this.#pass(isFirst ? [...events, ...this.#listings(label).map(put)] : events);
        if (isFirst && this.isLoaded) this.#options.onCoverage(label, this.revision);
        if (isFirst) this.#review();
      },
    });
    this.#services.set(label, byName.set(name, followed));
  }

  /** The keys that the directory has for a label. The catalog needs them: undecided-names.ts. */
  #listings(label: string): readonly KeyValue[] {
    const prefix = namesPrefix(this.#options.prefix);
    return this.names.listedFor(label).map((name) => KeyValue.create({ key: Buffer.from(prefix + name) }));
  }

  #followDirectory(): void {
    const { log, onDirectory, onFound } = this.#options;
    const prefix = Buffer.from(namesPrefix(this.#options.prefix));
    const nameOf = ({ key }: KeyValue): string => key.toString('utf8', prefix.length);
    const onSnapshot = (kvs: readonly KeyValue[]): void => {
      this.names.load(kvs.map(nameOf));
      this.#hasDirectory = true;
      onDirectory();
    };
    const onChange = (events: readonly Event[]): void => {
      for (const event of events) {
        const [name, isListed] = [nameOf(event.kv!), event.type === EventEventType.PUT];
        this.names.set(name, isListed);
        if (isListed && name !== '') onFound(name, false);
        if (!isListed && this.#services.has(labelOfService(name))) this.#pass([event]);
      }
    };
    this.#open({ prefix, onSnapshot, onChange }, log);
  }

  /** `topicKey`: that of the topic to which these keys belong. */
  #copy(topicKey: string, prefix: string, range?: MirrorOptions['range']): void {
    const byPrefix = this.#copies.get(topicKey) ?? new Map<string, Copied>();
    if (byPrefix.has(prefix)) return;
    const kvs = new Map<string, KeyValue>();
    const apply = (events: readonly Event[]): void => {
      for (const { type, kv } of events) {
        if (type === EventEventType.PUT) kvs.set(kv!.key.toString('latin1'), kv!);
        else kvs.delete(kv!.key.toString('latin1'));
      }
      this.names.keeperIs(this.#keeperRecord !== undefined);
      this.#pass(events);
    };
    const onSnapshot = (now: readonly KeyValue[], revision: number): void => {
      const present = new Set(now.map(({ key }) => key.toString('latin1')));
      const gone = [...kvs].filter(([key]) => !present.has(key));
      apply([...gone.map(([, { key }]) => deletion(key, revision)), ...now.map(put)]);
      if (this.isLoaded) this.#options.onCoverage(undefined, revision);
    };
    const mirror = this.#open({ prefix, range, onSnapshot, onChange: apply });
    this.#copies.set(topicKey, byPrefix.set(prefix, { mirror, kvs }));
  }

  /** A host has many mirrors, so only that of the directory logs. */
  #open(options: Parameters<OpenMirror>[0], log = silentLogger): Mirror {
    const { clock, pace, random, refusalOf, service } = this.#options;
    let reached = 0;
    const mirror = createMirror(service, {
      ...options,
      log,
      pace,
      // The directory has waited for room already, and later a client waits.
      isAwaited: this.#hasDirectory,
      stream: this.#stream,
      ...(refusalOf && { refusalOf }),
      clock,
      random,
      onSnapshot: (kvs, revision) => {
        if (revision < reached) return this.#options.onRestart();
        reached = revision;
        this.revision = Math.max(this.revision, revision);
        options.onSnapshot(kvs, revision);
        this.#review();
      },
      onChange: (events, revision) => {
        reached = revision;
        this.revision = Math.max(this.revision, revision);
        options.onChange(events, revision);
      },
      onConnection: (_, error) => this.#review(error),
    });
    this.#mirrors.add(mirror);
    return {
      get state() {
        return mirror.state;
      },
      get revision() {
        return mirror.revision;
      },
      close: () => {
        mirror.close();
        this.#mirrors.delete(mirror);
      },
    };
  }

  #pass(events: readonly Event[]): void {
    if (this.isLoaded && events.length > 0) this.#options.onChange(events, this.revision);
  }

  /** Delivers the snapshot when everything has been read, and reports the worst state of a watch. */
  #review(error?: Error): void {
    if (this.#isClosed) return;
    const mirrors = [...this.#mirrors];
    if (!this.isLoaded && mirrors.every(({ revision }) => revision > 0)) this.#deliver();
    const isLost = mirrors.some(({ state }) => state === 'lost');
    // A service that is only being added does not make the others less current.
    const isLive = this.isLoaded && (this.state === 'live' || mirrors.every(({ state }) => state === 'live'));
    const state = isLost ? 'lost' : isLive ? 'live' : 'loading';
    if (state === this.state || this.#isClosed) return;
    this.state = state;
    this.#options.onConnection?.(state, error);
  }

  #deliver(): void {
    const services = [...this.#services.keys()].flatMap((label) => this.followed(label));
    if (!services.every(({ isLoaded }) => isLoaded)) return;
    this.isLoaded = true;
    this.keysOfSnapshot = this.keysRead();
    const copies = [...this.#copies.values()].flatMap((byPrefix) => [...byPrefix.values()]);
    const kvs = [
      ...copies.flatMap((copied) => [...copied.kvs.values()]),
      ...services.flatMap((followed) => followed.contents()),
      ...['', ...this.#services.keys()].flatMap((label) => this.#listings(label)),
    ];
    this.#options.onSnapshot(kvs, this.revision);
  }
}

function isRead({ mirror }: Copied): boolean {
  return mirror.revision > 0;
}

function put(kv: KeyValue): Event {
  return Event.create({ type: EventEventType.PUT, kv });
}
