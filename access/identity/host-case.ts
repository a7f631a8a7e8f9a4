// What the decisions about a host are given, what they return, and the parts that they share. Pure.

import type { Permission } from '../../common/wire/api/generated/messages.ts';
import {
  type HostPermissions,
  type HostRecord,
  hostRecords,
  removalRecords,
} from '../../registry/records/access/join-records.ts';
import type { HolderHost } from '../../registry/records/leases/lease-record.ts';
import { type HostRequest, JoinRefused } from '../trust/join-routes.ts';
import { permissionsOf } from './host-permissions.ts';
import type { Applicant, ValidToken } from './judge-token.ts';
import { type Change, claimKey, claimOfKey, foldedName, type KnownRecords } from './known-records.ts';

export interface HostCase {
  readonly request: Received<HostRequest>;
  /** Those of the request's token, of all names that it or its key has, and of their namesakes. */
  readonly records: KnownRecords;
  /** Those of these names under which a host is registered, whether it has joined or not. */
  readonly live: readonly string[];
  /** The leases of the agents that run under the name that the key has. */
  readonly agents: readonly HolderHost[];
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

/**
 * `clear`: finish the removal of this name. `sign`: the host may have a certificate, and its role.
 * `signIfFull`: the same, if the cluster has no space for the change. It then takes no token either.
 * `drainsFrom`: the former name of the host, whose drains must be copied before the change.
 */
export type HostStep =
  | (Change & { readonly signIfFull?: HostRecord; readonly drainsFrom?: string })
  | { readonly clear: string }
  | { readonly sign: HostRecord };

/** A request, with what the core node knows about its caller. */
export type Received<Request> = Request & Pick<Applicant, 'key' | 'from'>;

/** Undefined if the request shows none. */
export type ShownToken = ValidToken | JoinRefused | undefined;

export function isValid(token: ShownToken): token is ValidToken {
  return token !== undefined && !(token instanceof JoinRefused);
}

export function claimOf(node: string, host: HostRecord): Change['writes'] {
  const label = node === foldedName(node) ? {} : { [claimKey(node)]: { node } };
  return {
    [hostRecords.key(node)]: host,
    [removalRecords.key(node)]: undefined,
    [claimOfKey(host.key)]: { node },
    ...label,
  };
}

export function refuseLive({ live, request: { node } }: HostCase, ownName?: string): void {
  const other = live.find((name) => name !== ownName && foldedName(name) === foldedName(node));
  if (other === undefined) return;
  throw new JoinRefused(
    `the name "${node}" is taken by a host that is registered${other === node ? '' : ` as "${other}"`}; ` +
      `choose another with --node, or end that host with "rollcall node forget ${other}"`,
  );
}

export function belongsToOther(node: string, other: string): JoinRefused {
  return new JoinRefused(
    `the name "${node}" belongs to another host; remove that with "rollcall node forget ${other}"`,
  );
}

/** Whether the caller's key is in use on another machine. Undefined if no lease tells. */
export function hasTwin({ agents, request: { home } }: HostCase): boolean | undefined {
  if (home === undefined) return undefined;
  if (agents.some((agent) => (agent.home ?? home) !== home)) return true;
  return agents.length > 0 && agents.every((agent) => agent.home === home) ? false : undefined;
}

/** The records may be older than what the host has been told. */
export function isRestored({ clusterId, request }: HostCase): boolean {
  return (request.clusterId ?? clusterId) !== clusterId;
}

export function termsOf({
  id,
  record,
}: ValidToken): Pick<HostRecord, keyof HostPermissions | 'tokenId' | 'forgetAfterMs'> {
  return { ...permissionsOf(record), tokenId: id, forgetAfterMs: record.forgetAfterMs };
}

/** Nobody gets a name before what its last owners have left is deleted, however they have spelled it. */
export function clearingOf(records: KnownRecords, node: string): HostStep | undefined {
  const [name] = records.unclearNamesakes(node);
  return name === undefined ? undefined : { clear: name };
}
