// The definition of one check, from any source: what it probes, and when.

import type { CheckSchedule } from './check-runner.ts';
import type { GrpcTarget } from './grpc-probe.ts';
import type { HttpTarget } from './http-probe.ts';
import type { SocketTarget } from './probe-socket.ts';

/** Something else that is registered. */
export interface AliasTarget {
  /** Undefined for the node of this agent. */
  readonly node: string | undefined;
  /** Id of a service; undefined for the node itself. */
  readonly service: string | undefined;
}

export type CheckTarget =
  | ({ readonly kind: 'http' } & HttpTarget)
  /** `isQuiet`: the server's program must not get the connection. */
  | ({ readonly kind: 'tcp'; readonly isQuiet?: true } & SocketTarget)
  | ({ readonly kind: 'udp' | 'h2ping' } & SocketTarget)
  | ({ readonly kind: 'grpc' } & GrpcTarget)
  /** A program and its arguments. */
  | { readonly kind: 'script'; readonly command: readonly string[] }
  | { readonly kind: 'os_service'; readonly name: string }
  | ({ readonly kind: 'alias' } & AliasTarget)
  /** The process reports its own status, and is critical after `ttlMs` without a report. */
  | { readonly kind: 'ttl'; readonly ttlMs: number }
  /** This agent cannot run it. Without a `reason`, another version of the agent can. */
  | { readonly kind: 'unknown'; readonly reason?: string };

export interface CheckDefinition {
  /** Unique within the service. Default: `http`, `tcp`, `http-2` … */
  readonly id: string;
  /** A name for users. */
  readonly name: string;
  readonly notes: string;
  /** A path instead of a URL, or a missing host, refers to the address of the service. */
  readonly target: CheckTarget;
  readonly schedule: CheckSchedule;
  /** The service is removed once the check has been critical for this long; default: never. */
  readonly deregisterAfterMs?: number;
  /** The instance has this tag while the check passes. Such a check does not affect its health. */
  readonly tag?: string;
  /** The timeout was chosen and is not a default. */
  readonly hasOwnTimeout?: true;
  /** It was registered by itself, and not as a part of its service. Consul's clients see that. */
  readonly isSeparate?: true;
}
