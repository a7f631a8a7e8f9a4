// Decides the next step for a host that asks for a certificate. A host is its key: the record of that key
// says whether it renews, is renamed, or is a stranger who needs a token. The caller takes the step, reads
// again, and asks again, so a request may end between any two steps. Pure; refusals are thrown.

import {
  type HostRecord,
  hostRecords,
  joinTokenRecords,
  type TokenRecord,
} from '../../registry/records/access/join-records.ts';
import { isSyncNode, syncNode } from '../../registry/records/names/node-name.ts';
import { failedNodeRecords } from '../../registry/records/nodes/node.ts';
import { type HostRequest, JoinDelayed, JoinRefused } from '../trust/join-routes.ts';
import { tokenIdOf } from '../trust/join-token.ts';
import {
  belongsToOther,
  claimOf,
  clearingOf,
  type HostCase,
  type HostStep,
  isRestored,
  isValid,
  type Received,
  refuseLive,
  type ShownToken,
  termsOf,
} from './host-case.ts';
import { combined, grantedIn } from './host-permissions.ts';
import { judgeToken, type ValidToken } from './judge-token.ts';
import type { Change, KnownRecords } from './known-records.ts';
import { moveHost } from './move-host.ts';
import { expiry, removal } from './removal.ts';

/** A host that has just joined may not have registered yet. */
const startingMs = 10_000;

export function admitHost(facts: HostCase): HostStep {
  const { records, request, nowMs } = facts;
  const secret = request.secret ?? request.usedSecret;
  const judged = secret === undefined ? undefined : judgeToken(records, secret, { ...request, kind: 'host' }, nowMs);
  const token = isValid(judged) ? (otherUse(judged.record, request.node) ?? judged) : judged;
  const holder = holderOf(records, request);
  if (holder === undefined) return welcome(facts, token);
  if (holder !== request.node) return moveHost(facts, token, holder);
  const host = records.hosts.get(holder)!;
  const turn = host.tokenTurn ?? 0;
  if ((request.tokenTurn ?? turn) !== turn) return renew(facts, host);
  const next = { ...host, tokenTurn: turn + 1 };
  if (secret !== undefined && tokenIdOf(secret) !== host.tokenId) return changeToken(facts, token, next);
  return request.endsTurn === true && request.tokenTurn !== undefined
    ? { writes: { [hostRecords.key(holder)]: next }, signIfFull: host }
    : renew(facts, host);
}

/** The name that the caller's key has. */
export function holderOf(
  records: KnownRecords,
  { key, node }: Received<Pick<HostRequest, 'node'>>,
): string | undefined {
  const names = records.namesOfKey(key).filter((name) => records.hosts.get(name)!.delegate === undefined);
  return names.includes(node) ? node : names[0];
}

export function notRecorded(records: KnownRecords, node: string, key: string): JoinRefused {
  const isFinal = isBarred(records, node, key) || records.namesakes(node).length > 0;
  return new JoinRefused(
    `the host "${node}" was removed from the cluster, or another machine has its name now; to join again, it needs a new token`,
    isFinal ? 'removed' : 'unknown',
  );
}

function isBarred(records: KnownRecords, node: string, key: string): boolean {
  const removed = records.removals.get(node);
  return removed?.cause === 'forgotten' && removed.key === key;
}

/** The names of syncs are only for their own tokens. */
function otherUse({ isReader, sync }: TokenRecord, node: string): JoinRefused | undefined {
  if (isReader === true) return new JoinRefused('this token is only for "rollcall datacenter add"');
  if (sync !== undefined)
    return node === syncNode(sync) ? undefined : new JoinRefused(`this token is only for the sync "${sync}"`);
  if (!isSyncNode(node)) return undefined;
  return new JoinRefused(
    `the name "${node}" is that of a sync, which needs a token of "rollcall join-token create --sync"`,
  );
}

/** The record follows what the host uses, because an answer may not arrive. */
function renew({ request }: HostCase, host: HostRecord): HostStep {
  const used = request.uses ?? host.signer;
  return used === host.signer
    ? { sign: host }
    : { writes: { [hostRecords.key(request.node)]: { ...host, signer: used } } };
}

function changeToken(facts: HostCase, token: ShownToken, host: HostRecord): Change {
  const [{ mayBeCopy, node }, { role }] = [facts.request, facts];
  if (!isValid(token)) throw token;
  // The token of a copy must not change the rights of its original. The lease of an earlier boot ends soon.
  if (mayBeCopy)
    throw new JoinRefused(`this machine may be a copy of "${node}"; "rollcall node reset" makes it a new host`);
  if (facts.request.home !== undefined && facts.agents.some(({ home }) => home !== facts.request.home))
    throw new JoinDelayed(`"${node}" may also run on another machine, so it keeps its rights for now`);
  const rights = { granted: grantedIn(role, node, host), formerRights: combined(host.formerRights, host) };
  return {
    writes: { [hostRecords.key(node)]: { ...host, ...termsOf(token), ...rights }, ...token.spending },
    line: ['a host has the rights of another token now', { node, tokenId: token.id }],
  };
}

function welcome(facts: HostCase, token: ShownToken): HostStep {
  const { records, request } = facts;
  const { formerNode, key, node, secret, uses } = request;
  // Without one of these reasons, an operator has removed it, and its old token must not undo that.
  const isEphemeral = isValid(token) && token.record.forgetAfterMs !== undefined;
  const mayReturn = formerNode !== undefined || (!isBarred(records, node, key) && (isEphemeral || isRestored(facts)));
  if (secret === undefined && !(mayReturn && isValid(token))) throw notRecorded(records, formerNode ?? node, key);
  if (!isValid(token)) throw token;
  if (isSyncNode(node)) return succeedSync(facts, token);
  // A thief may have a copy of the key that has lost its name.
  const wasRemoved = [...records.removals.values()].some((removed) => removed.key === key);
  if (uses !== undefined || wasRemoved) throw new JoinRefused('this host must join with a new key', 'new-key');
  const isIncumbent = facts.ownsByHand && records.namesakes(node).length === 0;
  if (!isIncumbent || !facts.live.includes(node)) refuseLive(facts);
  const preparation = displacement(facts, isIncumbent);
  if (preparation !== undefined) return preparation;
  const host: HostRecord = { key, signer: facts.signer, ...termsOf(token), tokenTurn: 1, joinedMs: facts.nowMs };
  return {
    writes: { ...claimOf(node, host), ...token.spending },
    line: ['a host has joined', { node, tokenId: token.id }],
  };
}

/** Frees the name, one step at a time. The successor of a host must not inherit its rights. */
function displacement(
  { hasUser, nowMs, records, request: { node } }: HostCase,
  keepsUser: boolean,
): HostStep | undefined {
  const clearing = clearingOf(records, node);
  if (clearing !== undefined) return clearing;
  const [namesake = node] = records.namesakes(node);
  const before = records.hosts.get(namesake);
  if (before === undefined && (keepsUser || !hasUser)) return undefined;
  // `db.east` beside `db-east` is a mistake, not a machine that was installed again.
  if (namesake.toLowerCase() !== node.toLowerCase() || before?.delegate !== undefined)
    throw belongsToOther(node, namesake);
  const isNew = before !== undefined && Math.abs(nowMs - before.joinedMs) < startingMs;
  if (isNew && !records.has(failedNodeRecords.key(namesake)))
    throw new JoinDelayed(`another host has just taken the name "${node}"`);
  return { writes: removal(records, namesake, 'replaced', nowMs) };
}

/**
 * The copies of a sync derive their key from their token, so another token means another key. The newer token
 * wins for good. The sync keeps its user, so that it can go on renewing the lease of its instances.
 */
function succeedSync({ nowMs, records, request: { key, node }, signer }: HostCase, token: ValidToken): Change {
  const lastId = records.hosts.get(node)?.tokenId ?? '';
  const last = records.tokens.get(lastId);
  const isInUse = last !== undefined && last.revokedMs === undefined;
  if (isInUse && (lastId === token.id || last.createdMs > token.record.createdMs)) {
    throw new JoinRefused(`${node} has joined with a newer token than this one`);
  }
  const formerRights = { services: ['*'], kv: false, queries: true };
  const host: HostRecord = { key, signer, ...termsOf(token), joinedMs: nowMs, formerRights };
  const revoked = isInUse ? { [joinTokenRecords.key(lastId)]: { ...last, revokedMs: nowMs } } : {};
  return {
    writes: { [hostRecords.key(node)]: host, ...token.spending, ...revoked },
    line: ['a host has joined', { node, tokenId: token.id }],
  };
}

/** An ephemeral host has deregistered, and ends. */
export function leave({
  live,
  nowMs,
  records,
  request,
}: Pick<HostCase, 'live' | 'nowMs' | 'records' | 'request'>): Change {
  const { key, node } = request;
  const host = records.hosts.get(node);
  if (host?.key !== key) throw notRecorded(records, node, key);
  if (host.forgetAfterMs === undefined) throw new JoinRefused(`the host "${node}" is not ephemeral`);
  if (live.includes(node)) throw new JoinDelayed(`the host "${node}" is still registered`);
  return expiry(records, node, 'it is ephemeral, and has left', nowMs);
}
