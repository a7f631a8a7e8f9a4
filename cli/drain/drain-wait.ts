// Waits until drained instances can be stopped: every DNS responder and proxy has confirmed the
// drain, the answers that clients may still use have expired, and the requests that proxies had at
// the instances are over, here and in the other datacenters, and the bridges have told what Consul does.
// Meanwhile it says on stderr what it waits for.

import { firstNames, printableLine } from '../../common/printable-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { type BridgeProgress, bridgeProgress, concernedBridges } from '../../registry/presence/bridge-progress.ts';
import {
  combinedProgress,
  type Drain,
  type DrainProgress,
  directClientsText,
} from '../../registry/presence/drain-progress.ts';
import { datacenterNamesRecord } from '../../registry/records/routing/datacenter-record.ts';
import { storeOf } from '../cluster-call.ts';
import { ifAllowed, orExit } from '../exit-error.ts';
import { ownDatacenter, readRoutingIfAllowed } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';
import { SiteDrain, type SiteProgress } from './site-drain.ts';

const pollMs = 200;
const pollMaxMs = 2_000;
/** Each look reads the records of all readers, so the pause grows to this many times its duration. */
const pausesPerLook = 4;
/** The first line of progress comes after this time, and others only for a change. */
const reportMs = 1_000;
const namesMax = 5;
/** A script may have begun the maintenance in Consul just before. */
const listingPatienceMs = 1_000;

export type Progress = SiteProgress & Pick<BridgeProgress, 'listings'>;

/** `waiting`: connections whose clients wait for an answer, or keep sending. `connections`: the others, of which `unsure` may wait. */
export type OpenKind = 'requests' | 'waiting' | 'unsure' | 'connections';

const words: Readonly<Record<OpenKind, readonly [one: string, many: string]>> = {
  requests: ['request', 'requests'],
  waiting: ['busy connection', 'busy connections'],
  unsure: ['connection that may wait for an answer', 'connections that may wait for an answer'],
  connections: ['connection', 'connections'],
};

export interface Patience {
  /** It limits the wait for confirmations and open traffic, not that for the TTL. */
  readonly timeoutMs: number;
  /** The open traffic that is waited for. */
  readonly kinds: readonly OpenKind[];
}

export async function awaitDrain(session: Session, drain: Drain, patience: Patience): Promise<Progress> {
  let isHidden = false;
  const records = [...(await readRoutingIfAllowed(session, () => (isHidden = true))).table.datacenters.values()];
  const hidden = isHidden ? (await ifAllowed(datacenterNamesRecord.get(storeOf(session))))?.record : undefined;
  const home = records.length > 0 ? await ifAllowed(ownDatacenter(session)) : undefined;
  const sites = [new SiteDrain(session), ...records.map((record) => new SiteDrain(session, { record, home }))];
  const access = { service: session.client, call: () => session.call() };
  const bridges = await orExit(concernedBridges(access, drain.instances));
  const unasked = hidden ? [`this user may not read the other datacenters (${hidden})`] : [];
  const read = async (): Promise<Progress> => {
    const parts = await orExit(Promise.all(sites.map((site) => site.progress(drain))));
    const readers = combinedProgress(parts);
    const { listings, missing } = await orExit(bridgeProgress(access, bridges, drain.instances));
    return {
      ...readers,
      missing: [...readers.missing, ...missing],
      listings,
      silent: parts.flatMap(({ silent }) => silent),
      unasked: drain.instances.length === 0 ? [] : [...unasked, ...parts.flatMap((part) => part.unasked)],
    };
  };
  try {
    return await poll(session, read, patience);
  } finally {
    await Promise.all(sites.map((site) => site.close()));
  }
}

async function poll(
  { clock, out }: Session,
  read: () => Promise<Progress>,
  { kinds, timeoutMs }: Patience,
): Promise<Progress> {
  const beganMs = clock.monotonicMs();
  let confirmedAtMs: number | undefined;
  let silentBefore = 0;
  let reported = { text: '', atMs: beganMs };
  for (;;) {
    const askedMs = clock.monotonicMs();
    const progress = await read();
    const { missing, silent, ttlSeconds } = progress;
    const nowMs = clock.monotonicMs();
    // A host that returns has given old answers until then.
    if (missing.length > 0 || silent.length < silentBefore) confirmedAtMs = undefined;
    if (missing.length === 0) confirmedAtMs ??= nowMs;
    silentBefore = silent.length;
    const isCached = confirmedAtMs !== undefined && nowMs < confirmedAtMs + 1000 * ttlSeconds;
    const requests = openText(progress, ...kinds);
    const mayChange = progress.listings.length > 0 && nowMs < beganMs + listingPatienceMs;
    const isDone = missing.length + silent.length === 0 && requests === '' && !mayChange;
    if (!isCached && (nowMs >= beganMs + timeoutMs || isDone)) return progress;
    const reasons = [
      missing.length > 0 ? `the confirmation of ${listed(missing)}` : '',
      silent.length > 0 ? `the return of ${listed(silent)}` : '',
      requests,
      isCached ? `DNS answers to expire (${ttlSeconds} s)` : '',
    ];
    const text = `waiting for ${reasons.filter((reason) => reason !== '').join('; ')}`;
    if (reasons.some(Boolean) && text !== reported.text && nowMs >= reported.atMs + reportMs) {
      out.complain(text);
      reported = { text, atMs: nowMs };
    }
    const pauseMs = Math.max(pollMs, Math.min(pollMaxMs, pausesPerLook * (nowMs - askedMs)));
    await sleep(clock, pauseMs);
  }
}

/** `2 requests at web/web-1 through proxy on host-a`; empty if there are none. */
export function openText({ open }: DrainProgress, ...kinds: readonly OpenKind[]): string {
  const texts = kinds.flatMap((kind) =>
    open.flatMap((traffic) => {
      const { connections, direct, reader, requests, service, slot, unsure = 0, waiting = 0 } = traffic;
      const count = { requests: requests - waiting, waiting, unsure, connections }[kind];
      const what = direct?.state === 'settling' ? 'the last requests' : `${count} ${words[kind][count === 1 ? 0 : 1]}`;
      const whose = direct === undefined ? `through ${reader}` : `from ${directClientsText(traffic)}`;
      return count === 0 ? [] : `${what} at ${service}/${direct?.id || slot} ${whose}`;
    }),
  );
  return listed(texts);
}

/** The direct clients that have stopped sending requests there, but may still have some open; empty if there are none. */
export function unreportedText({ open }: DrainProgress): string {
  return listed([...new Set(open.filter(({ direct }) => direct?.state === 'unreported').map(directClientsText))]);
}

function listed(names: readonly string[]): string {
  return printableLine(firstNames(names, namesMax));
}
