// What a cluster stores about joining: its CAs, its tokens, and the keys of its machines. Only root
// may read or write these keys, but for the authority. server/join/DESIGN.md says how they are used.

import { objectIn } from '../../common/runtime/json-in.ts';
import type { Member } from '../../common/wire/api/generated/messages.ts';
import {
  coresPrefix,
  hostsPrefix,
  linksPrefix,
  removalsPrefix,
  tokensPrefix,
} from '../../registry/records/key-kinds.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import type { Authority } from './authority.ts';
import { type MachineKind, secretDigest } from './join-token.ts';
import { endpointsOf } from './machine-files.ts';

export const tokenRecordKey = (tokenId: string): string => `${tokensPrefix}${tokenId}`;
export const hostRecordKey = (node: string): string => `${hostsPrefix}${node}`;
export const coreRecordKey = (name: string): string => `${coresPrefix}${name}`;

export const removalKey = (node: string): string => `${removalsPrefix}${node}`;
export const linkKey = (datacenter: string): string => `${linksPrefix}${datacenter}`;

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
  readonly isReader?: boolean | undefined;
  /** See `tokenDigest`. */
  readonly digest: string;
  /** Its hosts are ephemeral: they are removed when they have been away for so long. */
  readonly forgetAfterMs?: number | undefined;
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
  /** The digest of the CA that has signed the certificate that it uses. */
  readonly signer: string;
}

export interface HostRecord extends MachineRecord, HostRights {
  readonly tokenId: string;
  /** Counts the tokens that the host has shown, so that a late request cannot bring an earlier one back. */
  readonly tokenTurn?: number;
  readonly joinedMs: number;
  readonly renamedMs?: number;
  /** The oldest first. */
  readonly formerNames?: readonly FormerName[];
  /** That of its token. */
  readonly forgetAfterMs?: number | undefined;
  /** What an operator has granted. Another token does not take it away. */
  readonly granted?: HostRights | undefined;
  /** Present while its role may still have the rights of an earlier token, or lack what was granted. */
  readonly formerRights?: HostRights | undefined;
  /** Only for the link of another datacenter: the digest of the key with which its hosts connect. */
  readonly delegate?: string | undefined;
  /** The one before it, while those hosts change over. */
  readonly formerDelegate?: string | undefined;
}

/**
 * - `left`: the machine has renamed itself.
 * - `taken`: a copy of the machine may have done that, so the original may come back for the name.
 * - `copy`: the original has come back, so the machine that had this name was a copy.
 */
export interface FormerName {
  readonly name: string;
  readonly kind: 'left' | 'taken' | 'copy';
  readonly atMs: number;
}

/** A host has lost this name. Nobody gets the name before `isClear`. */
export interface RemovalRecord {
  /** The digest of the key that had the name; empty if only a user had it. */
  readonly key: string;
  readonly cause: 'forgotten' | 'ephemeral' | 'renamed' | 'replaced';
  readonly atMs: number;
  /** Its user, its role and its keys have been deleted. `services` are those that the role named. */
  readonly isClear?: boolean;
  readonly services?: readonly string[];
  /** The leader has done that once more, for what was on its way. */
  readonly isFinal?: boolean;
}

/** This cluster's side of the link to another datacenter. */
export interface LinkRecord {
  /** The name under which it has joined there. */
  readonly node: string;
  /** Its key follows from this, and so do the keys of the hosts. */
  readonly secret: string;
  /** The operator has given the URLs, so they do not follow the members. */
  readonly hasOwnUrls: boolean;
  /** The members and CAs that give access to the key of the hosts. Absent after a restore, and up to 0.4.0. */
  readonly knownTo?: readonly string[] | undefined;
  /** Is part of that key, because a restored cluster uses revisions a second time. */
  readonly salt?: string | undefined;
}

export interface CoreRecord extends MachineRecord {
  /** In hex. The record counts only while the cluster has this member, or if it is `withoutPlace`. */
  readonly memberId: string;
  /** It was added as a learner, and the leader promotes it. */
  readonly wantsVote: boolean;
  /** Its member is removed only to make room, so it may ask for another place. */
  readonly givesWay?: true | undefined;
  /** The `Authority.serial` that it uses. Absent in the records of 0.3.0. */
  readonly serial?: number;
  /** It has the key of `signer` only in memory. */
  readonly isUnsaved?: true | undefined;
}

/** The member id of a core node that has been admitted, and may ask for a place as a learner. */
export const withoutPlace = '0';

export type JoinRecord = Authority | TokenRecord | HostRecord | CoreRecord | RemovalRecord | LinkRecord;

/** Undefined if somebody has put something else under the key. */
export function parseJoinRecord<T extends JoinRecord>(value: Buffer | undefined): T | undefined {
  return objectIn(value) as T | undefined;
}

/** SHA-256 of the secret, in hex. That of a reader is marked, or 0.3.0 would admit hosts with it. */
export function tokenDigest(secret: string, isReader: boolean | undefined): string {
  return `${isReader === true ? 'reader ' : ''}${secretDigest(secret)}`;
}

export function tokenState(token: TokenRecord, nowMs: number): 'valid' | 'revoked' | 'expired' | 'used up' {
  if (token.revokedMs !== undefined) return 'revoked';
  if (token.expiresMs !== undefined && token.expiresMs <= nowMs) return 'expired';
  return (token.usedBy?.length ?? 0) >= (token.usesMax ?? Number.POSITIVE_INFINITY) ? 'used up' : 'valid';
}

/** `host:port` of the voting members that have joined. Loopback counts only if a member has nothing else. */
export function joinedEndpoints(
  members: readonly (Pick<Member, 'id' | 'isLearner'> & { readonly clientUrls: readonly string[] })[],
  hasJoined: (member: bigint) => boolean,
): string[] {
  const voters = members.filter(({ id, isLearner }) => !isLearner && hasJoined(id));
  return voters.flatMap(({ clientUrls }) => {
    const endpoints = endpointsOf(clientUrls);
    const forOthers = endpoints.filter((endpoint) => !/^(127\.|localhost:|\[::1\])/.test(endpoint));
    return forOthers.length > 0 ? forOthers : endpoints;
  });
}

/** Readers take names with the same DNS label for one service, so the label decides. */
export function allowsService({ services }: Pick<HostRights, 'services'>, service: string): boolean {
  const label = labelOfService(service);
  return services.some((pattern) => matches(labelPattern(pattern), label));
}

/** `Team.A-*` becomes `team-a-*`. */
function labelPattern(pattern: string): string {
  if (!pattern.includes('*')) return labelOfService(pattern);
  return pattern
    .toLowerCase()
    .replace(/[^a-z0-9_*-]+/g, '-')
    .replace(/^-+|(?<!-)-+$/g, '');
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

/**
 * For how many service names a joined host can have the right. Each grant rewrites its whole role on every
 * member. The agent shares the reserve between its applications.
 */
export const serviceNamesLimit = { max: 1_000, reserve: 200 } as const;
