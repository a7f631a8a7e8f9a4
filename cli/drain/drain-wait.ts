// Waits until drained instances can be stopped: every DNS responder and proxy has confirmed the
// drain, the answers that clients may still use have expired, and the requests that proxies had at
// the instances are over, here and in the other datacenters, and the bridges have told what Consul does.
// Meanwhile it says on stderr what it waits for.

import { firstNames, printableLine } from '../../common/printable-text.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { type BridgeProgress, bridgeProgress, concernedBridges } from '../../registry/presence/bridge-progress.ts';
import {
  combinedProgress,
  type Drain,
  type DrainProgress,
  directClientsText,
  drainProgress,
} from '../../registry/presence/drain-progress.ts';
import type { DatacenterRecord } from '../../registry/records/routing/datacenter-record.ts';
import { orExit } from '../exit-error.ts';
import { type OpenSession, openRemote } from '../reads/remote-session.ts';
import { readRoutingIfAllowed } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';

const pollMs = 200;
const pollMaxMs = 2_000;
/** Each look reads the records of all readers, so the pause grows to this many times its duration. */
const pausesPerLook = 4;
/** The first line of progress comes after this time, and others only for a change. */
const reportMs = 1_000;
const namesMax = 5;
/** A script may have begun the maintenance in Consul just before. */
const listingPatienceMs = 1_000;

export type Progress = DrainProgress & Pick<BridgeProgress, 'listings'>;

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
  const note = 'Note: if there are other datacenters, this user may not read them, and does not wait for their hosts';
  const { datacenters } = (await readRoutingIfAllowed(session, () => session.out.complain(note))).table;
  const remotes = Array.from(datacenters.values(), (record) => new RemoteDrain(session, record));
  const access = { service: session.client, call: () => session.call() };
  const bridges = await orExit(concernedBridges(access, drain.instances));
  for (const { node } of bridges.filter(({ reportsDrains }) => !reportsDrains)) {
    session.out.complain(
      `Warning: Consul may still return the instance: ${node} runs a release before 0.4, and does not tell`,
    );
  }
  const read = async (): Promise<Progress> => {
    const own = orExit(drainProgress(session.client, drain, session.call()));
    const readers = combinedProgress(await Promise.all([own, ...remotes.map((remote) => remote.progress(drain))]));
    const { listings, missing } = await orExit(bridgeProgress(access, bridges, drain.instances));
    return { ...readers, missing: [...readers.missing, ...missing], listings };
  };
  try {
    return await poll(session, read, patience);
  } finally {
    await Promise.all(remotes.map((remote) => remote.close()));
  }
}

async function poll(
  { clock, out }: Session,
  read: () => Promise<Progress>,
  { kinds, timeoutMs }: Patience,
): Promise<Progress> {
  const beganMs = clock.monotonicMs();
  let confirmedAtMs: number | undefined;
  let reported = { text: '', atMs: beganMs };
  for (;;) {
    const askedMs = clock.monotonicMs();
    const progress = await read();
    const { missing, ttlSeconds } = progress;
    const nowMs = clock.monotonicMs();
    if (missing.length === 0) confirmedAtMs ??= nowMs;
    const isCached = confirmedAtMs !== undefined && nowMs < confirmedAtMs + 1000 * ttlSeconds;
    const requests = openText(progress, ...kinds);
    const mayChange = progress.listings.length > 0 && nowMs < beganMs + listingPatienceMs;
    const isDone = missing.length === 0 && requests === '' && !mayChange;
    if (!isCached && (nowMs >= beganMs + timeoutMs || isDone)) return progress;
    const reasons = [
      missing.length > 0 ? `the confirmation of ${listed(missing)}` : '',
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

const nothing: DrainProgress = { confirmed: 0, unable: 0, missing: [], ttlSeconds: 0, open: [] };

/**
 * How far the other datacenters are with a drain in this one. Their hosts may use our instances, and say so in their
 * own clusters. A datacenter that cannot be read at the start is named, and not waited for: otherwise no drain could
 * end while a site is down.
 */
class RemoteDrain {
  readonly #session: Session;
  readonly #record: DatacenterRecord;
  #remote: OpenSession | undefined;
  #state: 'unread' | 'read' | 'given up' = 'unread';

  constructor(session: Session, record: DatacenterRecord) {
    this.#session = session;
    this.#record = record;
  }

  /** Never rejects. */
  async progress(drain: Drain): Promise<DrainProgress> {
    const { client, out } = this.#session;
    const { name } = this.#record;
    if (this.#state === 'given up') return nothing;
    try {
      this.#remote ??= openRemote(this.#session, this.#record);
      const readers = { name, service: this.#remote.client, clusterId: client.clusterId?.toString(16) ?? '' };
      const progress = await drainProgress(client, drain, this.#remote.call(), readers);
      if (this.#state === 'unread' && progress.unable > 0) {
        out.complain(`Warning: not waiting for the hosts in ${name} that run a release before 0.3`);
      }
      this.#state = 'read';
      return progress;
    } catch (error) {
      if (this.#state === 'read') return { ...nothing, missing: [`the datacenter ${name}`] };
      this.#state = 'given up';
      out.complain(`Warning: not waiting for ${name}, which cannot be read from here: ${messageOf(error)}`);
      return nothing;
    }
  }

  async close(): Promise<void> {
    await this.#remote?.close();
  }
}
