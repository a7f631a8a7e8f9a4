// A mirror of a part of the registry. To its receiver it looks like the mirror of the whole: one
// snapshot, then changes. It always follows the directory of names, the keeper's key, the format,
// and datacenters and policies; services and nodes are added on demand.

import { Event, EventEventType, type KeyValue } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { createMirror, type Mirror, type MirrorOptions, type MirrorState } from '../../common/client/mirror.ts';
import { WatchStream } from '../../common/client/watch-stream.ts';
import { silentLogger } from '../../common/log.ts';
import { deletion } from '../catalog/silent-instances.ts';
import { keeperKey } from '../model/keeper-keys.ts';
import { formatKey } from '../model/key-format.ts';
import { nodesPrefix } from '../model/key-layout.ts';
import { routingPrefix } from '../model/routing-keys.ts';
import { namesPrefix } from '../model/service-names.ts';
import { FollowedService, type OpenMirror } from './followed-service.ts';
import { labelOfService, NameDirectory } from './name-directory.ts';

export interface PartialMirrorOptions extends MirrorOptions {
  readonly service: Service;
  readonly prefix: string;
  readonly holdsExpired: boolean;
  /** The directory has been read: the receiver now says what belongs to the snapshot. */
  readonly onDirectory: () => void;
  /** A name has been added to the directory. */
  readonly onListed: (name: string) => void;
  /** After the snapshot: a service, or else the nodes, have been read at this revision. */
  readonly onRead: (label: string | undefined, revision: number) => void;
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
  directory: NameDirectory | undefined;
  readonly #options: PartialMirrorOptions;
  readonly #stream: WatchStream;
  readonly #mirrors = new Set<Mirror>();
  /** By label, then by name. */
  readonly #services = new Map<string, Map<string, FollowedService>>();
  readonly #keeper: Copied;
  readonly #format: Copied;
  readonly #routing: Copied;
  #nodes: Copied | undefined;
  #isClosed = false;

  constructor(options: PartialMirrorOptions) {
    const { prefix } = options;
    this.#options = options;
    this.#stream = new WatchStream(options.service, { ...options, asksProgress: true });
    const only = (key: string) => ({
      prefix: key,
      range: { key: Buffer.from(key), rangeEnd: Buffer.from(`${key}\0`) },
    });
    this.#keeper = this.#copy(only(keeperKey(prefix)));
    this.#format = this.#copy(only(formatKey(prefix)));
    this.#routing = this.#copy({ prefix: routingPrefix(prefix) });
    this.#followDirectory();
  }

  /** Whether a name that the directory lacks is no service, or only just became one. */
  get hasAllNames(): boolean {
    return this.directory?.isComplete === true && this.#keeper.kvs.size > 0;
  }

  /** The names that are followed for a label, with their progress. */
  followed(label: string): readonly FollowedService[] {
    return [...(this.#services.get(label)?.values() ?? [])];
  }

  /** For each service that has been read, the revision of its newest mark of a drained instance. */
  drainedRevisions(): Record<string, number> {
    const all = [...this.#services.values()].flatMap((byName) => [...byName]);
    return Object.fromEntries(all.map(([name, { drainedRevision }]) => [name, drainedRevision]));
  }

  follow(name: string): void {
    const label = labelOfService(name);
    const byName = this.#services.get(label) ?? new Map<string, FollowedService>();
    if (byName.has(name)) return;
    const followed: FollowedService = new FollowedService({
      ...this.#options,
      name,
      open: (options) => this.#open(options),
      onChange: (events, isFirst) => {
        this.#pass(events);
        if (isFirst && this.isLoaded) this.#options.onRead(label, this.revision);
        if (isFirst) this.#review();
      },
    });
    this.#services.set(label, byName.set(name, followed));
  }

  /** Returns whether the nodes have been read. */
  followNodes(): boolean {
    this.#nodes ??= this.#copy({ prefix: nodesPrefix(this.#options.prefix) });
    return this.#nodes.mirror.revision > 0;
  }

  drop(label: string): void {
    const events = this.followed(label).flatMap((followed) => followed.close());
    this.#services.delete(label);
    this.#pass(events);
    this.#review();
  }

  /** Delivers the service once more, so that cached answers about it are made again. */
  repeat(label: string): void {
    this.#pass(this.followed(label).flatMap((followed) => followed.contents().map(put)));
  }

  close(): void {
    this.#isClosed = true;
    for (const label of this.#services.keys()) for (const followed of this.followed(label)) followed.close();
    for (const mirror of this.#mirrors) mirror.close();
  }

  #followDirectory(): void {
    const prefix = Buffer.from(namesPrefix(this.#options.prefix));
    const nameOf = ({ key }: KeyValue): string => key.toString('utf8', prefix.length);
    this.#open(
      {
        prefix,
        onSnapshot: (kvs) => {
          const directory = new NameDirectory();
          for (const kv of kvs) directory.set(nameOf(kv), true);
          this.directory = directory;
          this.#options.onDirectory();
        },
        onChange: (events) => {
          for (const { type, kv } of events) {
            this.directory!.set(nameOf(kv!), type === EventEventType.PUT);
            if (type === EventEventType.PUT && nameOf(kv!) !== '') this.#options.onListed(nameOf(kv!));
          }
        },
      },
      this.#options.log,
    );
  }

  #copy(keys: Pick<MirrorOptions, 'prefix' | 'range'>): Copied {
    const kvs = new Map<string, KeyValue>();
    const apply = (events: readonly Event[]): void => {
      for (const { type, kv } of events) {
        if (type === EventEventType.PUT) kvs.set(kv!.key.toString('latin1'), kv!);
        else kvs.delete(kv!.key.toString('latin1'));
      }
      this.#pass(events);
    };
    const mirror = this.#open({
      ...keys,
      onSnapshot: (now, revision) => {
        const present = new Set(now.map(({ key }) => key.toString('latin1')));
        const gone = [...kvs].filter(([key]) => !present.has(key));
        apply([...gone.map(([, { key }]) => deletion(key, revision)), ...now.map(put)]);
        if (this.isLoaded && mirror === this.#nodes?.mirror) this.#options.onRead(undefined, revision);
      },
      onChange: apply,
    });
    return { mirror, kvs };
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
      isAwaited: this.directory !== undefined,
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
    const copied = [this.#keeper, this.#format, this.#routing, this.#nodes].flatMap((each) => [
      ...(each?.kvs.values() ?? []),
    ]);
    this.#options.onSnapshot([...copied, ...services.flatMap((followed) => followed.contents())], this.revision);
  }
}

function put(kv: KeyValue): Event {
  return Event.create({ type: EventEventType.PUT, kv });
}
