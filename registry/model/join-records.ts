// What a cluster stores about joining: its CAs, its tokens, and the keys of its machines. Only root
// may write these keys, and none of them holds a secret. server/join/DESIGN.md says how they are used.

import type { Authority } from '../../common/join/authority.ts';
import type { MachineKind } from '../../common/join/join-token.ts';
import { endpointsOf } from '../../common/join/machine-files.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import type { Member } from '../../common/wire/api/generated/messages.ts';
import { coresPrefix, hostsPrefix, tokensPrefix } from './key-kinds.ts';

export const tokenRecordKey = (tokenId: string): string => `${tokensPrefix}${tokenId}`;
export const hostRecordKey = (node: string): string => `${hostsPrefix}${node}`;
export const coreRecordKey = (name: string): string => `${coresPrefix}${name}`;

/** Data that is one for all hosts. A stolen credential would open all of it, so a host gets it only on request. */
export interface SharedRights {
  /** Consul's key-value store. */
  readonly kv: boolean;
  /** Changing the ACLs. Absent in older records. */
  readonly acl?: boolean | undefined;
  /** Changing prepared queries. Absent in older records. */
  readonly queries?: boolean | undefined;
}

/** What a token lets a host do, besides reading the registry. */
export interface HostRights extends SharedRights {
  /** Names in which `*` stands for any text. */
  readonly services: readonly string[];
}

export interface TokenRecord extends HostRights {
  readonly kind: MachineKind;
  /** As in `JoinToken`. */
  readonly sync?: string | undefined;
  /** SHA-256 of the secret, in hex. The token's id is its beginning. */
  readonly digest: string;
  readonly createdMs: number;
  /** Absent: never. */
  readonly expiresMs?: number;
  /** Absent: any number. */
  readonly usesMax?: number;
  /** Only with `usesMax`. */
  readonly usedBy?: readonly TokenUse[];
  readonly revokedMs?: number;
}

/** A machine, by its address: the beginnings of the digests of the keys of its core node and its host. */
export type TokenUse = { readonly from: string } & Readonly<Partial<Record<MachineKind, string>>>;

interface MachineRecord {
  /** The digest of the machine's public key. */
  readonly key: string;
  /** The digest of the CA that has signed its certificate. */
  readonly signer: string;
}

export interface HostRecord extends MachineRecord, HostRights {
  readonly tokenId: string;
  readonly joinedMs: number;
  readonly renamedMs?: number;
}

export interface CoreRecord extends MachineRecord {
  /** In hex. The record counts only while the cluster has this member. */
  readonly memberId: string;
  /** It was added as a learner, and the leader promotes it. */
  readonly wantsVote: boolean;
}

export type JoinRecord = Authority | TokenRecord | HostRecord | CoreRecord;

/** Undefined if somebody has put something else under the key. */
export function parseJoinRecord<T extends JoinRecord>(value: Buffer | undefined): T | undefined {
  return objectIn(value) as T | undefined;
}

export function tokenState(token: TokenRecord, nowMs: number): 'valid' | 'revoked' | 'expired' | 'used up' {
  if (token.revokedMs !== undefined) return 'revoked';
  if (token.expiresMs !== undefined && token.expiresMs <= nowMs) return 'expired';
  return (token.usedBy?.length ?? 0) >= (token.usesMax ?? Number.POSITIVE_INFINITY) ? 'used up' : 'valid';
}

/** `host:port` of the voting members that have joined. Loopback counts only if a member has nothing else. */
export function joinedEndpoints(members: readonly Member[], hasJoined: (member: bigint) => boolean): string[] {
  const voters = members.filter(({ id, isLearner }) => !isLearner && hasJoined(id));
  return voters.flatMap(({ clientUrls }) => {
    const endpoints = endpointsOf(clientUrls);
    const forOthers = endpoints.filter((endpoint) => !/^(127\.|localhost:|\[::1\])/.test(endpoint));
    return forOthers.length > 0 ? forOthers : endpoints;
  });
}

export function allowsService({ services }: Pick<HostRights, 'services'>, service: string): boolean {
  return services.some((pattern) => matches(pattern, service));
}

/** `billing-*` matches `billing-api`. Each part is taken where it first occurs, so this is linear. */
function matches(pattern: string, name: string): boolean {
  const [first = '', ...parts] = pattern.split('*');
  const last = parts.pop();
  if (last === undefined) return name === first;
  if (!name.startsWith(first)) return false;
  let at = first.length;
  for (const part of parts) {
    at = name.indexOf(part, at);
    if (at < 0) return false;
    at += part.length;
  }
  return name.length - at >= last.length && name.endsWith(last);
}
