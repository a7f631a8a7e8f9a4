// Decides the next step for a host that asks for a certificate. A host is its key: the record of that key
// says whether it renews, is renamed, or is a stranger who needs a token. The caller takes the step, reads
// again, and asks again, so a request may end between any two steps. Pure; refusals are thrown.

import type { HostRequest, ReaderRequest } from '../../common/join/join-routes.ts';
import { JoinDelayed, JoinRefused } from '../../common/join/join-routes.ts';
import { tokenIdOf } from '../../common/join/join-token.ts';
import type { Permission } from '../../common/wire/api/generated/messages.ts';
import type { FormerName, HostRecord, HostRights, TokenRecord } from '../model/join-records.ts';
import { hostRecordKey, removalKey, tokenRecordKey } from '../model/join-records.ts';
import { failedNodesPrefix } from '../model/key-kinds.ts';
import { nodeKey } from '../model/key-layout.ts';
import { isSyncNode, syncNode } from '../model/node-name.ts';
import { combined, grantedIn, noRights, rightsOf } from './host-rights.ts';
import type { Applicant, ValidToken } from './judge-token.ts';
import { judgeToken } from './judge-token.ts';
import type { Change, KnownRecords } from './known-records.ts';
import { claimKey, claimOfKey, foldedName } from './known-records.ts';
import { removal } from './removal.ts';

/** A host that has just joined may not have registered yet. */
const startingMs = 10_000;
const renameEveryMs = 10_000;
/** A thief must not get rid of the stolen name by renaming the host again and again. */
const formerNamesMax = 32;
const formerNameKeptMs = 30 * 86_400_000;

const withoutKey = 'before release 0.4.0, remove "tls" from its data directory';

/** A request, with what the core node knows about its caller. */
export type Received<Request> = Request & Pick<Applicant, 'key' | 'from'>;

export interface HostCase {
  readonly request: Received<HostRequest>;
  /** Those of the request's token, of all names that it or its key has, and of their namesakes. */
  readonly records: KnownRecords;
  /** Those of these names under which a host is registered, whether it has joined or not. */
  readonly live: readonly string[];
  /** The role of the name that the key has. */
  readonly role: readonly Permission[];
  /** The requested name has a user. */
  readonly hasUser: boolean;
  /** The caller may write the record of the node already, as a host that was set up by hand may. */
  readonly ownsByHand: boolean;
  /** The digest of the CA that will sign, and `HostAnswer.clusterId`. */
  readonly signer: string;
  readonly clusterId: string;
  readonly nowMs: number;
}

/** `clear`: finish the removal of this name. `sign`: the host may have a certificate, and its role. */
export type HostStep = Change | { readonly clear: string } | { readonly sign: HostRecord };

type Token = ValidToken | JoinRefused | undefined;

export function admitHost(facts: HostCase): HostStep {
  const { records, request, nowMs } = facts;
  const secret = request.secret ?? request.usedSecret;
  const judged = secret === undefined ? undefined : judgeToken(records, secret, { ...request, kind: 'host' }, nowMs);
  const token = isValid(judged) ? (otherUse(judged.record, request.node) ?? judged) : judged;
  const holder = holderOf(records, request);
  if (holder === undefined) return welcome(facts, token);
  if (holder !== request.node) return move(facts, token, holder);
  const host = records.hosts.get(holder)!;
  return secret === undefined || tokenIdOf(secret) === host.tokenId
    ? renew(facts, host)
    : changeToken(facts, token, host);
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

function isValid(token: Token): token is ValidToken {
  return token !== undefined && !(token instanceof JoinRefused);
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

/** The record follows what the host uses, because an answer may not arrive. 0.3.0 does not say what that is. */
function renew({ request, signer }: HostCase, host: HostRecord): HostStep {
  const used = request.uses ?? (request.canChangeKey === true ? host.signer : signer);
  return used === host.signer
    ? { sign: host }
    : { writes: { [hostRecordKey(request.node)]: { ...host, signer: used } } };
}

function changeToken({ request: { node }, role }: HostCase, token: Token, host: HostRecord): Change {
  if (!isValid(token)) throw token;
  const rights = { granted: grantedIn(role, node, host), formerRights: combined(host.formerRights, host) };
  return {
    writes: { [hostRecordKey(node)]: { ...host, ...termsOf(token), ...rights }, ...token.spending },
    line: ['a host has the rights of another token now', { node, tokenId: token.id }],
  };
}

function termsOf({ id, record }: ValidToken): Pick<HostRecord, keyof HostRights | 'tokenId' | 'forgetAfterMs'> {
  return { ...rightsOf(record), tokenId: id, forgetAfterMs: record.forgetAfterMs };
}

function welcome(facts: HostCase, token: Token): HostStep {
  const { records, request } = facts;
  const { formerNode, key, node, secret, uses } = request;
  // Without one of these reasons, an operator has removed it, and its old token must not undo that.
  const isEphemeral = isValid(token) && token.record.forgetAfterMs !== undefined;
  const mayReturn = formerNode !== undefined || (!isBarred(records, node, key) && (isEphemeral || isRestored(facts)));
  if (secret === undefined && !(mayReturn && isValid(token))) throw notRecorded(records, formerNode ?? node, key);
  if (!isValid(token)) throw token;
  if (isSyncNode(node)) return succeedSync(facts, token);
  // A thief may have a copy of the key that has lost its name.
  const wasRemoved =
    request.canChangeKey === true && [...records.removals.values()].some((removed) => removed.key === key);
  if (uses !== undefined || wasRemoved) throw new JoinRefused('this host must join with a new key', 'new-key');
  const isIncumbent = facts.ownsByHand && records.namesakes(node).length === 0;
  if (!isIncumbent || !facts.live.includes(node)) refuseLive(facts);
  const preparation = displacement(facts, isIncumbent);
  if (preparation !== undefined) return preparation;
  const host: HostRecord = { key, signer: facts.signer, ...termsOf(token), joinedMs: facts.nowMs };
  return {
    writes: { ...claim(node, host), ...token.spending },
    line: ['a host has joined', { node, tokenId: token.id }],
  };
}

/** Frees the name, one step at a time. The successor of a host must not inherit its rights. */
function displacement(
  { hasUser, nowMs, records, request: { node } }: HostCase,
  keepsUser: boolean,
): HostStep | undefined {
  if (records.removals.has(node) && records.removals.get(node)!.isClear !== true) return { clear: node };
  const [namesake = node] = records.namesakes(node);
  const before = records.hosts.get(namesake);
  if (before === undefined && (keepsUser || !hasUser)) return undefined;
  // `db.east` beside `db-east` is a mistake, not a machine that was installed again.
  if (namesake.toLowerCase() !== node.toLowerCase() || before?.delegate !== undefined)
    throw belongsToOther(node, namesake);
  const isNew = before !== undefined && Math.abs(nowMs - before.joinedMs) < startingMs;
  if (isNew && !records.has(failedNodesPrefix() + namesake))
    throw new JoinDelayed(`another host has just taken the name "${node}"`);
  return { writes: removal(records, namesake, 'replaced', nowMs) };
}

function claim(node: string, host: HostRecord): Change['writes'] {
  const label = node === foldedName(node) ? {} : { [claimKey(node)]: { node } };
  return { [hostRecordKey(node)]: host, [removalKey(node)]: undefined, [claimOfKey(host.key)]: { node }, ...label };
}

function refuseLive({ live, request: { node } }: HostCase, ownName?: string): void {
  const other = live.find((name) => name !== ownName && foldedName(name) === foldedName(node));
  if (other === undefined) return;
  throw new JoinRefused(
    `the name "${node}" is taken by a host that is registered${other === node ? '' : ` as "${other}"`}; ` +
      `choose another with --node, or end that host with "rollcall node forget ${other}"`,
  );
}

function belongsToOther(node: string, other: string): JoinRefused {
  return new JoinRefused(
    `the name "${node}" belongs to another host; remove that with "rollcall node forget ${other}"`,
  );
}

/** The key has another name. The machine was renamed, or one of the two is a copy of the other. */
function move(facts: HostCase, token: Token, holder: string): HostStep {
  const { live, nowMs, records, request } = facts;
  const { formerNode, node } = request;
  const host = records.hosts.get(holder)!;
  if (isSyncNode(node) || isSyncNode(holder)) throw new JoinRefused(`this key is that of "${holder}"`);
  const isSameMachine = request.isFormerOver === true && formerNode === holder;
  const earlier = earlierKind(facts, host);
  // With a new key, the original would leave what an operator has granted it to its copy.
  const isReturn = earlier === 'taken' && !isTakenByOther(facts, holder);
  if (!isSameMachine && !isReturn && isValid(token)) {
    throw new JoinRefused(`this host has the key of "${holder}", and needs a new one; ${withoutKey}`, 'new-key');
  }
  const copy = 'if it is a copy of that machine, it needs a valid token';
  const remedy = request.uses === undefined ? `${copy}; ${withoutKey}` : copy;
  if (earlier === undefined || earlier === 'copy')
    throw new JoinRefused(`this host has the key of "${holder}"; ${remedy}`);
  if (!isSameMachine && !isReturn && live.includes(holder)) {
    throw new JoinDelayed(`this host has the key of "${holder}", which is still registered; ${remedy}`);
  }
  refuseLive(facts, holder);
  if (records.removals.has(node) && records.removals.get(node)!.isClear !== true) return { clear: node };
  // Without a token, a host must not push out another one that is only switched off.
  const other = records.namesakes(node).find((name) => name !== holder) ?? (facts.hasUser ? node : undefined);
  if (other !== undefined) throw belongsToOther(node, other);
  if (Math.abs(nowMs - (host.renamedMs ?? 0)) < renameEveryMs) throw new JoinDelayed('it was renamed a moment ago');
  const kind = isReturn ? 'copy' : isSameMachine ? 'left' : 'taken';
  const formerNames = withFormerName(host, { name: holder, kind, atMs: nowMs }, node);
  const rights = { granted: grantedIn(facts.role, holder, host), formerRights: noRights };
  const renamed = { ...host, ...rights, formerNames, joinedMs: nowMs, renamedMs: nowMs };
  return {
    writes: { ...removal(records, holder, 'renamed', nowMs), ...claim(node, renamed) },
    line: ['a host has been renamed', { node, formerNode: holder, from: request.from }],
    note: { node: holder, why: `it was renamed to ${node}` },
  };
}

/** How the key has lost the name that it asks for. Undefined if nothing says that it has ever had it. */
function earlierKind(facts: HostCase, { formerNames = [] }: HostRecord): FormerName['kind'] | undefined {
  const { formerNode, node, uses } = facts.request;
  if (formerNode !== undefined) return 'left';
  const kind = formerNames.find(({ name }) => name === node)?.kind;
  if (kind === 'copy' && isRestored(facts)) return 'left';
  // It has a certificate for the name, but a backup or 0.3.0 has no record of that.
  return kind ?? (uses === undefined ? undefined : 'left');
}

/** The records may be older than what the host has been told. */
function isRestored({ clusterId, request }: HostCase): boolean {
  return (request.clusterId ?? clusterId) !== clusterId;
}

function isTakenByOther({ records, request }: HostCase, holder: string): boolean {
  return records.namesakes(request.node).some((name) => name !== holder);
}

function withFormerName({ formerNames = [] }: HostRecord, last: FormerName, node: string): FormerName[] {
  // When the original returns, all names after its own were those of copies.
  const own = last.kind === 'copy' ? formerNames.findIndex(({ name }) => name === node) : formerNames.length;
  const names = formerNames.flatMap((each, at): FormerName[] =>
    each.name === node ? [] : [at > own ? { ...each, kind: 'copy' } : each],
  );
  if (names.length < formerNamesMax) return [...names, last];
  if (last.atMs - names[0]!.atMs > formerNameKeptMs) return [...names.slice(1), last];
  throw new JoinRefused(
    `it has had ${formerNamesMax} names in 30 days; remove "tls" from its data directory, and give it a token`,
  );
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
  const revoked = isInUse ? { [tokenRecordKey(lastId)]: { ...last, revokedMs: nowMs } } : {};
  return {
    writes: { [hostRecordKey(node)]: host, ...token.spending, ...revoked },
    line: ['a host has joined', { node, tokenId: token.id }],
  };
}

/** The link of another datacenter is a host that only reads. `delegate` is the digest of the key in its request. */
export function admitReader(
  { nowMs, records, signer }: Pick<HostCase, 'records' | 'signer' | 'nowMs'>,
  request: Received<ReaderRequest>,
  delegate: string,
): HostStep {
  const { key, node, secret, uses = signer } = request;
  const link = records.hosts.get(node);
  if (link?.key === key && link.delegate !== undefined) {
    if (link.delegate === delegate && link.signer === uses) return { sign: link };
    return { writes: { [hostRecordKey(node)]: { ...link, delegate, signer: uses } } };
  }
  if (secret === undefined) throw new JoinRefused('the token of this link was revoked; it needs a new one', 'removed');
  const token = judgeToken(records, secret, { ...request, kind: 'host' }, nowMs);
  if (!isValid(token)) throw token;
  if (token.record.isReader !== true)
    throw new JoinRefused('a link needs a token of "rollcall join-token create --reader"');
  // Its name follows from its key, so it can take that of no host.
  if (link !== undefined || !node.endsWith(linkSuffix(key))) throw belongsToOther(node, node);
  if (records.removals.has(node) && records.removals.get(node)!.isClear !== true) return { clear: node };
  const host: HostRecord = { key, signer, ...termsOf(token), joinedMs: nowMs, delegate };
  return {
    writes: { ...claim(node, host), ...token.spending },
    line: ['a datacenter has been linked', { node, tokenId: token.id }],
  };
}

export function linkSuffix(key: string): string {
  return `-link-${key.slice(0, 12)}`;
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

export function expiry(records: KnownRecords, node: string, why: string, nowMs: number): Change {
  return {
    writes: removal(records, node, 'ephemeral', nowMs),
    absent: [nodeKey(node)],
    line: [`a host has been removed: ${why}`, { node }],
    note: { node, why },
  };
}

/** A grant for `served` may have arrived after that host was removed or got another token. */
export function afterGrant(records: KnownRecords, node: string, served: HostRecord, nowMs: number): Change | undefined {
  const host = records.hosts.get(node);
  if (host?.key === served.key && host.tokenId === served.tokenId) return undefined;
  if (host !== undefined) {
    const formerRights = combined(host.formerRights, served, served.granted);
    return { writes: { [hostRecordKey(node)]: { ...host, formerRights } } };
  }
  if (isSyncNode(node)) return undefined;
  const { key, cause, services } = records.removals.get(node) ?? { key: served.key, cause: 'replaced' };
  return { writes: { [removalKey(node)]: { key, cause, services, atMs: nowMs } } };
}
