// One connection's reading of a cluster into a catalog: a mirror for each key layout, or a partial
// feed for our own. What must outlast the connection belongs to datacenter.ts.

import { Pace } from '../../common/client/pace.ts';
import { createMirror, type Mirror, type MirrorOptions, type MirrorState } from '../../common/client/watch/mirror.ts';
import type { WatchedView } from '../../common/client/watch/view-age.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { FullStore } from '../catalog/may-be-held.ts';
import { formatRecord, formatRefusal } from '../records/format-guard.ts';
import { jitterRecord, parseJitterMs } from '../records/keeper/keeper-keys.ts';
import type { KeyLayout } from '../records/layouts/key-layout.ts';
import { type Coverage, wholeKey } from './coverage.ts';
import { PartialFeed } from './partial-feed.ts';
import type { SlicedLoads } from './sliced-loads.ts';
import type { Subscriptions } from './subscriptions.ts';

export interface FeedOptions extends RoleEnvironment {
  readonly service: Service;
  readonly catalog: Catalog;
  readonly coverage: Coverage;
  readonly loads: SlicedLoads;
  /** Which part of our own layout to read. */
  readonly follow: 'all' | 'used' | 'auto';
  readonly subscriptions: Subscriptions;
  /** Resolves when the subscriptions of the last process have been restored. */
  readonly isPrepared: Promise<unknown>;
  /** Whether this process tries to become the keeper of this registry. */
  readonly isCandidate?: () => boolean;
  readonly fullStore?: () => FullStore | undefined;
  /** That of the process; default: one of its own. */
  readonly pace?: Pace | undefined;
  /** See `PaceOptions`. */
  readonly distanceMsMax?: number;
  /** Called after each change of the catalog or its coverage, and when a read has ended. */
  readonly onChange: () => void;
  /** A snapshot of our own layout is about to be loaded. Its watch is not open yet. */
  readonly onSnapshot: () => void;
  readonly onJitter: (jitterMs: number) => void;
  readonly onConnection: (layout: KeyLayout, state: MirrorState, error: Error | undefined) => void;
}

export class Feed {
  /** Undefined if the catalog always has everything. */
  readonly partial: PartialFeed | undefined;
  readonly views = new Map<KeyLayout, WatchedView & Pick<Mirror, 'close'>>();
  readonly #ownPace: Pace | undefined;

  /** Starts reading and returns at once. */
  constructor(options: FeedOptions) {
    const { catalog, clock, coverage, follow, loads, log, onChange, onConnection, random, service } = options;
    const pace = options.pace ?? new Pace(options);
    for (const layout of catalog.layouts) {
      const marker = Buffer.from(formatRecord.under(layout.prefix).key());
      const { holdsExpired, prefix, range } = layout;
      const jitter = layout === catalog.layouts[0] ? Buffer.from(jitterRecord.under(prefix).key()) : undefined;
      const isJitter = (kv: KeyValue | undefined): boolean =>
        kv?.key.length === jitter?.length && kv!.key.equals(jitter!);
      const mirrored = {
        clock,
        random,
        log,
        tasks: options.tasks,
        taskName: 'read the registry',
        pace,
        prefix,
        range,
        refusalOf: (kv) => (kv.key.equals(marker) ? formatRefusal(kv) : undefined),
        onPage: (kvs) => catalog.prepare(layout, kvs),
        onSnapshot: (kvs, revision) => {
          if (jitter !== undefined) options.onJitter(parseJitterMs(kvs.find(isJitter)?.value));
          if (layout === catalog.layouts[0]) loads.after(options.onSnapshot);
          loads.load(catalog.loadInSteps(layout, kvs, revision));
          loads.after(onChange);
        },
        onChange: (events, revision) =>
          loads.after(() => {
            for (const { kv } of events) if (isJitter(kv)) options.onJitter(parseJitterMs(kv!.value));
            catalog.apply(layout, events, revision);
            onChange();
          }),
        onConnection: (state, error) => loads.after(() => onConnection(layout, state, error)),
      } satisfies MirrorOptions;
      if (follow === 'all' || holdsExpired === undefined) {
        this.views.set(layout, createMirror(service, mirrored));
      } else {
        this.partial = new PartialFeed({ ...options, ...mirrored, holdsExpired, mode: follow, onRead: onChange });
        this.views.set(layout, this.partial);
      }
    }
    if (this.partial === undefined) coverage.set([wholeKey]);
    if (pace !== options.pace) this.#ownPace = pace;
  }

  close(): void {
    for (const view of this.views.values()) view.close();
    this.#ownPace?.close();
  }
}
