// The routes by which machines join, on the client port of a core node, and their JSON bodies. A
// caller shows a self-signed certificate, so the TLS handshake proves which key it has.

import type { Authority } from './authority.ts';

export const joinPaths = {
  /** GET. The only one that needs no key. */
  authorities: '/rollcall/join/authorities',
  host: '/rollcall/join/host',
  rights: '/rollcall/join/rights',
  core: '/rollcall/join/core',
  /** Only a core node that has no data and waits for its cluster answers it. */
  waiting: '/rollcall/join/waiting',
} as const;

export interface AuthoritiesAnswer {
  /** PEM, the newest first. */
  readonly certificates: readonly string[];
  readonly nowMs: number;
}

/** With status 503, on the other routes of a core node that waits for its cluster. */
export interface WaitingBody extends RefusalBody {
  readonly isWaiting: true;
}

/** Joins with a secret. Without one, it renews the certificate of a recorded key. */
export interface HostRequest {
  readonly node: string;
  readonly secret?: string | undefined;
  /** The name under which this key has joined, if the host has been renamed. */
  readonly formerNode?: string | undefined;
  /** The process that ran as `formerNode` has ended, although its lease may still be there. */
  readonly isFormerOver?: boolean | undefined;
  /** A host that was set up by hand proves with its user that the name is its own. */
  readonly user?: string | undefined;
  readonly password?: string | undefined;
}

export interface HostAnswer {
  readonly certificate: string;
  readonly trusted: string;
  /** The digest of the CA that has signed, and the `Authority.serial` that the core node has. */
  readonly signer: string;
  readonly serial: number;
  /** A duration, so that a wrong clock cannot make a host renew in a loop. */
  readonly renewAfterMs: number;
  /** `HostRights.services`. */
  readonly services: readonly string[];
  readonly endpoints: readonly string[];
}

export interface RightsRequest {
  readonly node: string;
  readonly services: readonly string[];
}

export interface RightsAnswer {
  /** Those that the host's token does not allow. */
  readonly refused: readonly string[];
  /** `HostRights.services`. */
  readonly allowed: readonly string[];
}

export interface CoreRequest {
  readonly name: string;
  readonly secret?: string | undefined;
  /** Given by a node without data, which is added as a learner. Otherwise it is a member already. */
  readonly peerUrls?: readonly string[] | undefined;
}

export interface CoreAnswer {
  readonly authority: Authority;
  /** The keys of the accepted CAs: PEM by digest. */
  readonly keys: Readonly<Record<string, string>>;
  readonly endpoints: readonly string[];
  /** For a node without data. Ids are in hex. */
  readonly place?: {
    readonly clusterId: string;
    readonly memberId: string;
    readonly members: readonly { id: string; name: string; peerUrls: readonly string[]; isLearner: boolean }[];
  };
}

export interface RefusalBody {
  readonly error: string;
  /** `host:port` of the core node to ask instead. */
  readonly ask?: string | undefined;
}

/** The cluster has decided: asking again or elsewhere would not help. Status 403. */
export class JoinRefused extends Error {
  override readonly name = 'JoinRefused';
}

/** The same request may succeed in a moment, or at another core node. Status 503. */
export class JoinDelayed extends Error {
  override readonly name = 'JoinDelayed';
  readonly ask: string | undefined;

  constructor(message: string, ask?: string) {
    super(message);
    this.ask = ask;
  }
}
