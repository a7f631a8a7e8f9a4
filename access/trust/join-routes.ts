// The routes by which machines join, on the client port of a core node, and their JSON bodies. A
// caller shows a self-signed certificate, so the TLS handshake proves which key it has.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { authoritySchema } from '../../registry/records/access/join-records.ts';

export const joinPaths = {
  /** GET. The only one that needs no key. */
  authorities: '/rollcall/join/authorities',
  host: '/rollcall/join/host',
  rights: '/rollcall/join/rights',
  leave: '/rollcall/join/leave',
  reader: '/rollcall/join/reader',
  core: '/rollcall/join/core',
  /** For `rollcall login`, with the secret of its code, and for `rollcall logout`. */
  login: '/rollcall/join/login',
  logout: '/rollcall/join/logout',
  /** Only a core node that has no data and waits for its cluster answers it. */
  waiting: '/rollcall/join/waiting',
} as const;

export interface AuthoritiesAnswer {
  /** PEM, the newest first. */
  readonly certificates: readonly string[];
  /** The `Generation.cross` of each. */
  readonly crosses?: readonly (string | null)[];
  readonly nowMs: number;
}

/** With status 503, on the other routes of a core node that waits for its cluster. */
export interface WaitingBody extends RefusalBody {
  readonly isWaiting: true;
}

/** Joins with a secret. Without one, it renews the certificate of a recorded key. */
export interface HostRequest {
  readonly node: string;
  /** A new host must be of the cluster's datacenter. No sync sends it, and no host before 0.8.0. */
  readonly datacenter?: string | undefined;
  readonly secret?: string | undefined;
  /** Instead of `secret`: the token that this host has joined with. It does not undo a removal. */
  readonly usedSecret?: string | undefined;
  /** `HostAnswer.signer` and `clusterId` of the certificate that it uses for this key. */
  readonly uses?: string | undefined;
  readonly clusterId?: string | undefined;
  /** The last `HostAnswer.tokenTurn`. With any other than that of its record, the token changes nothing. */
  readonly tokenTurn?: number | undefined;
  /** An earlier process has shown another token, and that request may still be on its way. */
  readonly endsTurn?: boolean | undefined;
  /** Only core nodes of 0.7.0 read it. */
  readonly canChangeKey?: boolean | undefined;
  /** The name under which this key has joined, if the host has been renamed. */
  readonly formerNode?: string | undefined;
  /** The process that ran as `formerNode` has ended, although its lease may still be there. */
  readonly isFormerOver?: boolean | undefined;
  /** The `DataHome.id` of the caller, which the records of its own leases have too. */
  readonly home?: string | undefined;
  /** `HostState.mayBeCopy`. */
  readonly mayBeCopy?: boolean | undefined;
  /** It was told of its removal, which a restored cluster may have forgotten. */
  readonly wasRemoved?: boolean | undefined;
  /** A host that was set up by hand proves with its user that the name is its own. */
  readonly user?: string | undefined;
  readonly password?: string | undefined;
}

export const hostAnswerSchema = v.object({
  certificate: v.string(),
  trusted: v.string(),
  /** The digest of the CA that has signed, and the `Authority.serial` that the core node has. */
  signer: field.string,
  serial: field.number,
  /** A duration, so that a wrong clock cannot make a host renew in a loop. */
  renewAfterMs: v.number(),
  /** `HostRights.services`. */
  services: field.list(v.string()),
  endpoints: field.list(v.string()),
  /** The token whose rights it has. */
  tokenId: field.string,
  tokenTurn: field.optionalNumber,
  /** The `signer` that the cluster knows the host to use. */
  reported: field.optionalString,
  /** The id of the cluster in etcd's API, in hex. A restore changes it. */
  clusterId: field.optionalString,
  isEphemeral: field.omittable(v.boolean()),
});
export type HostAnswer = field.Value<typeof hostAnswerSchema>;

/** Another datacenter asks for the certificate with which its hosts read this one. The answer is a HostAnswer. */
export interface ReaderRequest extends Pick<HostRequest, 'node' | 'secret' | 'uses'> {
  /** The public key of those hosts, in PEM. The caller's own key is only for this route. */
  readonly delegate: string;
  /** The key that it replaces counts until the next request. */
  readonly keepsFormer?: boolean | undefined;
}

export const loginAnswerSchema = v.object({
  certificate: v.string(),
  trusted: v.string(),
  endpoints: v.array(v.string()),
  /** The person, and the roles of the login's user. */
  name: v.string(),
  roles: v.array(v.string()),
  expiresMs: v.number(),
});
export type LoginAnswer = field.Value<typeof loginAnswerSchema>;

export interface PermissionsRequest {
  readonly node: string;
  readonly services: readonly string[];
  /** Asks instead for the keys of intentions: the report of the host, and its records under these DNS labels. */
  readonly guarded?: readonly string[];
}

export const permissionsAnswerSchema = v.object({
  /** Those that the host's token does not allow. */
  refused: v.array(v.string()),
  /** `HostRights.services`. */
  allowed: v.array(v.string()),
});
export type PermissionsAnswer = field.Value<typeof permissionsAnswerSchema>;

export interface CoreRequest {
  readonly name: string;
  readonly secret?: string | undefined;
  /** In hex. Given by a member, and by a learner that was removed before it had started. */
  readonly memberId?: string | undefined;
  /** Given by a node without data, which is added as a learner. Otherwise it is a member already. */
  readonly peerUrls?: readonly string[] | undefined;
}

export const coreAnswerSchema = v.object({
  authority: authoritySchema,
  keys: field.dictionary(v.string()),
  /** The digests of the keys of the members, by their ids in hex. */
  roster: field.omittable(field.dictionary(v.string())),
  endpoints: field.list(v.string()),
  /** For a node without data. Ids are in hex. */
  place: field.omittable(
    v.object({
      clusterId: field.string,
      memberId: field.string,
      members: v.array(
        v.object({ id: field.string, name: v.string(), peerUrls: field.list(v.string()), isLearner: field.flag }),
      ),
    }),
  ),
});
export type CoreAnswer = field.Value<typeof coreAnswerSchema>;

export interface RefusalBody {
  readonly error: string;
  /** `host:port` of the core node to ask instead. */
  readonly ask?: string | undefined;
  readonly kind?: RefusalKind | undefined;
}

/**
 * The refusals after which a machine does something else than to ask again.
 * - `removed`: an operator has removed it, or another machine has its name.
 * - `unknown`: the cluster has no record of its key. A restore may bring that back.
 * - `new-key`: its token admits it, but as another machine.
 * - `copy`: it wants to rename a host that runs on another machine, and asks again as a possible copy.
 */
export type RefusalKind = 'removed' | 'unknown' | 'new-key' | 'copy';

/** The cluster has decided: asking again or elsewhere would not help. Status 403. */
export class JoinRefused extends Error {
  override readonly name = 'JoinRefused';
  readonly kind: RefusalKind | undefined;

  constructor(message: string, kind?: RefusalKind) {
    super(message);
    this.kind = kind;
  }
}

/** The caller has shown nothing that the cluster knows, and may be guessing. */
export class UnknownSecret extends JoinRefused {}

/** The same request may succeed in a moment, or at another core node. Status 503. */
export class JoinDelayed extends Error {
  override readonly name = 'JoinDelayed';
  readonly ask: string | undefined;

  constructor(message: string, ask?: string) {
    super(message);
    this.ask = ask;
  }
}
