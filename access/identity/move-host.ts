// Decides about a host whose key has another name than it asks for. The machine was renamed, or one of the two
// is a copy of the other. Pure; refusals are thrown.

import type { FormerName, HostRecord } from '../../registry/records/access/join-records.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import { JoinDelayed, JoinRefused } from '../trust/join-routes.ts';
import {
  belongsToOther,
  claimOf,
  clearingOf,
  type HostCase,
  type HostStep,
  hasTwin,
  isRestored,
  isValid,
  refuseLive,
  type ShownToken,
} from './host-case.ts';
import { grantedIn, noPermissions } from './host-permissions.ts';
import { removal } from './removal.ts';

const renameEveryMs = 10_000;
/** A thief must not get rid of the stolen name by renaming the host again and again. */
const formerNamesMax = 32;
const formerNameKeptMs = 30 * 86_400_000;

/** `holder` is the name that the key has. */
export function moveHost(facts: HostCase, token: ShownToken, holder: string): HostStep {
  const { live, nowMs, records, request } = facts;
  const { formerNode, node } = request;
  const host = records.hosts.get(holder)!;
  if (isSyncNode(node) || isSyncNode(holder)) throw new JoinRefused(`this key is that of "${holder}"`);
  const isSameMachine = request.isFormerOver === true && formerNode === holder;
  // A copy that has run under the name of its original takes that for its own past.
  if (isSameMachine && hasTwin(facts)) throw new JoinRefused(`"${holder}" also runs on another machine`, 'copy');
  const earlier = earlierKind(facts, host);
  // With a new key, the original would leave what an operator has granted it to its copy.
  const isReturn = earlier === 'taken' && !isTakenByOther(facts, holder);
  if (!isSameMachine && !isReturn && isValid(token)) {
    throw new JoinRefused(`this host has the key of "${holder}", and needs a new one`, 'new-key');
  }
  const remedy = 'if it is a copy of that machine, it needs a valid token';
  if (earlier === undefined || earlier === 'copy')
    throw new JoinRefused(`this host has the key of "${holder}"; ${remedy}`);
  if ((!isSameMachine || hasTwin(facts) === undefined) && !isReturn && live.includes(holder)) {
    if (request.wasRemoved === true) {
      const text = `the host "${node}" was removed, and "${holder}" has its key; to join again, it needs a new token`;
      throw new JoinRefused(text, 'removed');
    }
    throw new JoinDelayed(`this host has the key of "${holder}", which is still registered; ${remedy}`);
  }
  refuseLive(facts, holder);
  const clearing = clearingOf(records, node);
  if (clearing !== undefined) return clearing;
  // Without a token, a host must not push out another one that is only switched off.
  const other = records.namesakes(node).find((name) => name !== holder) ?? (facts.hasUser ? node : undefined);
  if (other !== undefined) throw belongsToOther(node, other);
  if (Math.abs(nowMs - (host.renamedMs ?? 0)) < renameEveryMs) throw new JoinDelayed('it was renamed a moment ago');
  const kind = isReturn ? 'copy' : isSameMachine ? 'left' : 'taken';
  const formerNames = withFormerName(host, { name: holder, kind, atMs: nowMs }, node);
  const rights = { granted: grantedIn(facts.role, holder, host), formerRights: noPermissions };
  const renamed = { ...host, ...rights, formerNames, joinedMs: nowMs, renamedMs: nowMs };
  // A machine that may be a copy must leave the drains to its original. Its agent copies them if it is none.
  const hasMovedDrains = kind === 'left';
  return {
    writes: { ...removal(records, holder, 'renamed', nowMs, { hasMovedDrains }), ...claimOf(node, renamed) },
    ...(hasMovedDrains && { drainsFrom: holder }),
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
  // It has a certificate for the name, but a backup has no record of that.
  return kind ?? (uses === undefined ? undefined : 'left');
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
