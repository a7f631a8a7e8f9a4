// Decides who may have another session of a node. The sessions are in the cluster, and any agent may
// create them, so each records its client. They are read only when a node is at its limit.

import type { Clock } from '../../common/runtime/clock.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { shownName } from '../../common/runtime/limits/holder-names.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { countTree, readTree } from '../../registry/kv/kv-reads.ts';
import { nodeSessionsPrefix, type SessionSettings } from '../../registry/records/kv/kv-records.ts';
import { readSession } from './session.ts';

/** A client that never ends its sessions must not fill the cluster. */
const sessionLimit = { name: 'sessions', max: 10_000, reserve: 5_000 } as const;
/** A refused client may ask again at once, so the holders of a full node are kept for this long. */
const keptMs = 10_000;

export class TooManySessionsError extends Error {
  override readonly name = 'TooManySessionsError';
}

export class SessionLimit {
  readonly #service: Service;
  readonly #clock: Clock;
  /** By the name of the node. */
  readonly #shares = new Map<string, { readonly share: Promise<FairShare>; readonly untilMs: number }>();

  constructor({ clock, service }: { readonly clock: Clock; readonly service: Service }) {
    this.#service = service;
    this.#clock = clock;
  }

  /** Rejects with a TooManySessionsError, or with the error of the cluster. */
  async admit(session: SessionSettings): Promise<void> {
    const { max, reserve } = sessionLimit;
    const count = await countTree(this.#service, nodeSessionsPrefix(session.node));
    if (count < max) return;
    if (count < max + reserve && (await this.#shareOfNode(session.node)).take(clientOf(session))) return;
    throw new TooManySessionsError(`the node ${session.node} has ${max} sessions, the maximum`);
  }

  #shareOfNode(node: string): Promise<FairShare> {
    const nowMs = this.#clock.monotonicMs();
    for (const [name, { untilMs }] of this.#shares) if (untilMs <= nowMs) this.#shares.delete(name);
    const kept = this.#shares.get(node);
    if (kept !== undefined) return kept.share;
    const share = readTree(this.#service, nodeSessionsPrefix(node)).then(({ rows }) => shareOf(rows.map(readSession)));
    this.#shares.set(node, { share, untilMs: nowMs + keptMs });
    // The caller gets the error.
    share.catch(() => this.#shares.delete(node));
    return share;
  }
}

/** The limit of the node that has these sessions, for the list of the process. */
export function sessionsInUse(sessions: () => ReadonlyMap<string, SessionSettings>): Limit {
  return {
    name: sessionLimit.name,
    max: sessionLimit.max,
    get used() {
      return sessions().size;
    },
    largestHolder: () => shareOf(sessions().values()).largestHolder(),
  };
}

function shareOf(sessions: Iterable<SessionSettings>): FairShare {
  const share = new FairShare(sessionLimit);
  for (const session of sessions) share.add(clientOf(session));
  return share;
}

/** Many programs end the name with a number or a key, so only its first words count. */
function clientOf({ client = ['an unknown client'], name, ttlMs }: SessionSettings): Holder {
  return [...client, ttlMs > 0 ? '' : 'without a TTL', shownName('name', /^[a-z _-]*/i.exec(name)![0].trim())];
}
