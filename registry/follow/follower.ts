// `--follow used` and `auto`: decides which part of the registry the catalog has, from what answers
// need. It takes the place of the one mirror of `--follow all`. DESIGN.md has the reasons.

import type { KeyValue } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { type Backoff, createBackoff } from '../../common/client/backoff.ts';
import { createMirror, type Mirror, type MirrorOptions } from '../../common/client/mirror.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { Catalog, Need } from '../catalog/catalog.ts';
import { SlicedLoads } from '../catalog/sliced-loads.ts';
import { MirrorSwitch, type Receiver } from './mirror-switch.ts';
import { labelOfService } from './name-directory.ts';
import { NameProbes } from './name-probes.ts';
import { PartialMirror } from './partial-mirror.ts';
import { countInstances, isSmall } from './registry-size.ts';

const sweepMs = 60_000;
const unusedMsMax = 86_400_000;
/** Longer than a blocking query may wait. */
const wholeLingerMs = 15 * 60_000;
const recountMs = 3_600_000;
/** Each costs three watches. A host that uses more follows everything. */
const servicesMax = 200;
/** How long an answer waits for a read. */
const waitMsMax = 3_000;

export interface FollowerOptions extends Omit<MirrorOptions, keyof Receiver>, Receiver {
  readonly service: Service;
  readonly prefix: string;
  readonly holdsExpired: boolean;
  readonly catalog: Catalog;
  readonly mode: 'used' | 'auto';
  /** Resolves with the labels that the last process used. */
  readonly earlier: Promise<readonly string[]>;
  /** Given if `onSnapshot` leaves its work to these. */
  readonly loads?: SlicedLoads;
  /** The set of followed services has changed. */
  readonly onFollowed: () => void;
}

interface Wait {
  readonly need: Need;
  readonly done: Promise<boolean>;
  end(isMet: boolean): void;
}

/** What the catalog had when a load began that has not ended. */
interface Before {
  readonly labels: ReadonlySet<string>;
  readonly hasNodes: boolean;
  readonly drainedRevisions: Record<string, number> | undefined;
}

export class Follower {
  /** Whether the catalog has the whole registry, as it was last read or restored. */
  isWhole = false;
  readonly #options: FollowerOptions;
  readonly #mirrors: MirrorSwitch<Mirror>;
  readonly #loads: SlicedLoads;
  readonly #probes: NameProbes;
  readonly #backoff: Backoff;
  /** When each label was last used. */
  readonly #used = new Map<string, number>();
  /** Names that are followed for good, whether they exist or not. */
  readonly #kept = new Set<string>();
  readonly #waits = new Map<string, Wait>();
  /** Undefined until `auto` has counted. */
  #isSmall: boolean | undefined;
  #countedAtMs = 0;
  #wholeUntilMs = 0;
  #wholeHolders = 0;
  #needsNodes = false;
  #hasNodes = false;
  #restoredEmpty: ReadonlySet<string> = new Set();
  #before: Before | undefined;
  #isStarted = false;
  #isLost = false;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#loads = options.loads ?? new SlicedLoads(options.clock);
    this.#backoff = createBackoff({ minMs: 100, maxMs: 5_000, random: options.random });
    this.#probes = new NameProbes({ ...options, onAnswer: (name, exists) => this.#probed(name, exists) });
    const receiver: Receiver = {
      onSnapshot: (kvs, revision) => this.#load(kvs, revision),
      onChange: options.onChange,
      onConnection: (state, error) => {
        if (state !== 'loading') this.#isLost = state === 'lost';
        options.onConnection(state, error);
        this.#wake();
      },
    };
    this.#mirrors = new MirrorSwitch(receiver, options.clock);
    void options.earlier.then((labels) => {
      for (const label of labels.slice(0, servicesMax)) this.#used.set(label, options.clock.monotonicMs());
      return this.#start();
    });
  }

  /** For the next process. */
  get usedLabels(): readonly string[] {
    return [...this.#used.keys()];
  }

  /** Also for the next process: the used services that are known to have no instances. */
  get emptyLabels(): readonly string[] {
    const partial = this.#partial;
    if (partial?.isLoaded !== true) return [...this.#restoredEmpty];
    const isRead = (label: string): boolean => partial.followed(label).some(({ isLoaded }) => isLoaded);
    return this.usedLabels.filter((label) => isRead(label) && this.#options.catalog.service(label) === undefined);
  }

  /** The catalog has been filled from the saved copy. */
  restored({ isWhole, empty }: { readonly isWhole: boolean; readonly empty: readonly string[] }): void {
    this.isWhole = isWhole;
    this.#restoredEmpty = new Set(empty);
  }

  /** By name; undefined if every service is followed. */
  get drainedRevisions(): Record<string, number> | undefined {
    return this.#before === undefined ? this.#partial?.drainedRevisions() : this.#before.drainedRevisions;
  }

  /** The catalog has the registrations of this service up to here; undefined: ask the catalog. */
  revisionOf(name: string): number | undefined {
    if (this.#before !== undefined) return undefined;
    const followed = this.#partial?.followed(labelOfService(name));
    return followed && Math.min(...followed.map(({ revision }) => revision));
  }

  /**
   * Counts as a use. Returns whether the catalog has what is needed, or a promise of that if it is
   * being read.
   */
  need(need: Need): boolean | Promise<boolean> {
    const isMet = this.#meet(need);
    if (isMet !== undefined) return isMet;
    const key = typeof need === 'string' ? `/${need}` : need.service;
    return (this.#waits.get(key) ?? this.#wait(key, need)).done;
  }

  /** Follows a service for as long as this process runs. */
  keep(name: string): void {
    this.#kept.add(name);
    this.#use(name);
  }

  /** Follows everything until the result is called. */
  holdWhole(): () => void {
    this.#wholeHolders++;
    this.#choose();
    return () => {
      this.#wholeHolders--;
      this.#wholeUntilMs = this.#options.clock.monotonicMs() + wholeLingerMs;
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#mirrors.close();
    for (const wait of this.#waits.values()) wait.end(false);
  }

  get #partial(): PartialMirror | undefined {
    const { current } = this.#mirrors;
    return current instanceof PartialMirror ? current : undefined;
  }

  /** The one that is in use or is being prepared. */
  get #anyPartial(): PartialMirror | undefined {
    const { next } = this.#mirrors;
    return next instanceof PartialMirror ? next : this.#partial;
  }

  /** Until the catalog has the snapshot, only what it had before is answered. */
  #load(kvs: readonly KeyValue[], revision: number): void {
    const { catalog, onFollowed, onSnapshot } = this.#options;
    const isWhole = this.#partial === undefined;
    const labels =
      this.#before?.labels ?? new Set(this.usedLabels.filter((label) => catalog.service(label) !== undefined));
    // No revision of a mark is confirmed meanwhile.
    const drainedRevisions = this.isWhole
      ? undefined
      : Object.fromEntries([...labels].map((label) => [catalog.service(label)?.name ?? label, 0]));
    const before = { labels, hasNodes: this.isWhole ? isWhole || this.#needsNodes : this.#hasNodes, drainedRevisions };
    this.#before = before;
    this.isWhole &&= isWhole;
    onSnapshot(kvs, revision);
    this.#loads.after(() => {
      if (this.#before !== before) return;
      this.#before = undefined;
      this.isWhole = isWhole;
      this.#restoredEmpty = new Set();
      onFollowed();
      this.#wake();
    });
  }

  async #start(): Promise<void> {
    const { clock, mode, onConnection } = this.#options;
    const error = mode === 'auto' && !this.#isClosed ? await this.#count() : undefined;
    if (this.#isClosed) return;
    if (error !== undefined) {
      if (!this.#isLost) onConnection('lost', error);
      this.#isLost = true;
      this.#wake();
      this.#timer = clock.after(this.#backoff.nextMs(), () => void this.#start());
      return;
    }
    this.#isStarted = true;
    this.#sweep();
  }

  async #count(): Promise<Error | undefined> {
    const { clock } = this.#options;
    const count = await countInstances(this.#options).catch((error: Error) => error);
    if (count instanceof Error) return count;
    this.#isSmall = isSmall(count, this.#isSmall);
    this.#countedAtMs = clock.monotonicMs();
    return undefined;
  }

  /** Undefined while it is being read. */
  #meet(need: Need): boolean | undefined {
    const { catalog, clock } = this.#options;
    const partial = this.#partial;
    const later = this.#isLost ? false : undefined;
    if (need === 'everything') {
      this.#wholeUntilMs = clock.monotonicMs() + wholeLingerMs;
      this.#choose();
      return this.isWhole || later;
    }
    if (need === 'routing') return catalog.complete || later;
    if (need === 'nodes') {
      this.#needsNodes = true;
      const isRead = this.#anyPartial?.followNodes() === true && partial?.isLoaded === true;
      this.#hasNodes = this.isWhole || (this.#before?.hasNodes ?? isRead);
      return this.#hasNodes || later;
    }
    const name = need.service;
    const label = labelOfService(name);
    const isKnown = catalog.service(label) !== undefined;
    const isListed = (partial?.directory?.namesOf(label).length ?? 0) > 0;
    if (this.#used.has(label) || isListed || need.exists === true || (isKnown && partial?.isLoaded !== true))
      this.#use(name);
    if (this.isWhole) return true;
    if (this.#before !== undefined) return this.#before.labels.has(label) || (catalog.complete ? undefined : false);
    if (partial?.isLoaded !== true)
      return isKnown || this.#restoredEmpty.has(label) || (catalog.complete ? later : false);
    const followed = partial.followed(label);
    if (followed.length > 0 && followed.every(({ isLoaded }) => isLoaded)) return true;
    if (need.isGuess === true && partial.hasAllNames && !this.#used.has(label)) return true;
    if (this.#isLost) return isKnown;
    if (followed.length > 0 || this.#used.has(label)) return undefined;
    const probe = this.#probes.ask(name);
    return probe === 'asked' ? undefined : probe === 'absent' || isKnown || partial.hasAllNames;
  }

  #use(name: string): void {
    const label = labelOfService(name);
    const isNew = !this.#used.has(label);
    this.#used.set(label, this.#options.clock.monotonicMs());
    if (!isNew) return;
    this.#follow(name);
    this.#choose();
  }

  /** Follows all names with the label of this one, or else this one. */
  #follow(name: string): void {
    const partial = this.#anyPartial;
    const listed = partial?.directory?.namesOf(labelOfService(name));
    if (listed === undefined || this.#used.size > servicesMax) return;
    for (const each of listed.length > 0 ? listed : [name]) partial!.follow(each);
  }

  #probed(name: string, exists: boolean | undefined): void {
    if (this.#isClosed) return;
    if (exists === true) this.#use(name);
    if (exists === undefined) this.#waits.get(name)?.end(false);
    this.#wake();
  }

  #wait(key: string, need: Need): Wait {
    let resolve: (isMet: boolean) => void;
    const done = new Promise<boolean>((settle) => {
      resolve = settle;
    });
    const timer = this.#options.clock.after(waitMsMax, () => wait.end(false));
    const end = (isMet: boolean): void => {
      timer.cancel();
      this.#waits.delete(key);
      resolve(isMet);
    };
    const wait = { need, done, end };
    this.#waits.set(key, wait);
    return wait;
  }

  #wake(): void {
    for (const wait of this.#waits.values()) {
      const isMet = this.#meet(wait.need);
      if (isMet !== undefined) wait.end(isMet);
    }
  }

  /** Forgets what is no longer used, but not during an outage: it could not be read again. */
  #sweep(): void {
    const { catalog, clock, mode, onFollowed } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#timer = clock.after(sweepMs, () => this.#sweep());
    for (const name of this.#kept) this.#use(name);
    for (const [label, usedAtMs] of this.#isLost ? [] : this.#used) {
      const unusedMs = nowMs - usedAtMs;
      if (catalog.changes.isAwaited(label)) {
        this.#used.set(label, nowMs);
      } else if (unusedMs > unusedMsMax) {
        this.#used.delete(label);
        this.#anyPartial?.drop(label);
        onFollowed();
      } else if (unusedMs > unusedMsMax / 2 && unusedMs <= unusedMsMax / 2 + 2 * sweepMs) {
        // Cached answers do not count as a use, so have them made again.
        this.#partial?.repeat(label);
      }
    }
    if (this.isWhole && nowMs < this.#wholeUntilMs && this.#isSmall !== true) catalog.changes.applied(catalog.revision);
    if (mode === 'auto' && this.isWhole) {
      let instances = 0;
      for (const { size } of catalog.services()) instances += size;
      if (this.#mirrors.current?.state === 'live') this.#isSmall = isSmall(instances, this.#isSmall);
    } else if (mode === 'auto' && nowMs > this.#countedAtMs + recountMs) {
      void this.#count();
    }
    this.#choose();
  }

  /** Prepares the other kind of mirror if the current one is not the right one. */
  #choose(): void {
    if (!this.#isStarted || this.#isClosed) return;
    const { clock, log } = this.#options;
    const isAskedFor = this.#wholeHolders > 0 || clock.monotonicMs() < this.#wholeUntilMs;
    const wantsWhole = this.#isSmall === true || isAskedFor || this.#used.size > servicesMax;
    const { current, next } = this.#mirrors;
    const isRight = (mirror: Mirror | undefined): boolean =>
      mirror !== undefined && mirror instanceof PartialMirror !== wantsWhole;
    if (isRight(current)) this.#mirrors.cancel();
    if (isRight(current) || isRight(next)) return;
    log.info(wantsWhole ? 'following the whole registry' : 'following the services in use', { used: this.#used.size });
    this.#mirrors.prepare((receiver) =>
      wantsWhole ? createMirror(this.#options.service, { ...this.#options, ...receiver }) : this.#openPartial(receiver),
    );
  }

  #openPartial(receiver: Receiver): PartialMirror {
    const { catalog, onFollowed } = this.#options;
    const partial: PartialMirror = new PartialMirror({
      ...this.#options,
      ...receiver,
      onDirectory: () => {
        for (const name of [...this.#kept, ...this.#used.keys()]) this.#follow(name);
        if (this.#needsNodes) partial.followNodes();
      },
      onListed: (name) => {
        const label = labelOfService(name);
        if (this.#used.has(label)) this.#follow(name);
        else if (catalog.changes.isAwaited(label)) this.#use(name);
      },
      onRead: (label, revision) =>
        this.#loads.after(() => {
          if (partial !== this.#partial) return;
          if (label !== undefined) catalog.wasRead(label, revision);
          onFollowed();
          this.#wake();
        }),
      onRestart: () => {
        if (partial === this.#partial) {
          this.#mirrors.close();
          this.#options.onConnection('loading');
        }
        this.#mirrors.cancel();
        this.#choose();
      },
    });
    return partial;
  }
}
