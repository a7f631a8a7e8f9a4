// The interface between a role (server, agent, dns, proxy) and the command line: `<role>/main.ts`
// exports `options` (its option table) and `start`. bin/ parses the options, starts the role,
// prints the ready line, forwards signals and maps errors to exit codes.

import type { LogFeed } from '../log-feed.ts';
import type { Declaration } from './route-declaration.ts';
import type { TaskEnvironment } from './tasks/task.ts';

/** A DNS responder that runs in the same process. */
export interface DnsNeighbor {
  /** Where the clients on this machine reach it. */
  readonly host: string;
  readonly port: number;
  readonly domain: string;
  readonly hasVirtualNames?: boolean;
  /** The response that such a client gets to this query. The caller owns the buffer. */
  respond(query: Buffer): Promise<Buffer>;
}

export interface RoleEnvironment extends TaskEnvironment {
  /** For the dashboard. The result is undefined while no responder of this process listens. */
  readonly dns?: () => DnsNeighbor | undefined;
  /** Those of the DNS names of services, for a role that has no setting of its own. */
  readonly domains?: readonly string[];
  /** How a user calls this program, for the commands on the dashboard; `rollcall` if absent. */
  readonly command?: string;
  /** The lines of `log`, and of the other roles of this process. */
  readonly logFeed?: LogFeed;
  /** For `rollcall dev --listen`: other machines may use the agent's API without a token. */
  readonly trustsNetwork?: boolean;
  /** Stops this process as SIGINT does. */
  readonly leave?: () => void;
}

/** What a role still waits for after its listeners accept connections. */
export interface Readiness {
  readonly reached: Promise<void>;
  /** For the log: `a majority of the members`. */
  readonly waitsFor: string;
}

export type StopSignal = 'SIGTERM' | 'SIGINT';

/** A role whose listeners accept connections. */
export interface RunningRole {
  /** Absent if the role is ready. */
  readonly readiness?: Readiness;
  /** Addresses for the ready line, for instance `clients http://127.0.0.1:2379`. */
  readonly addresses: readonly string[];
  /** Its HTTP routes and their rights, by the option that opens their port (docs/reference/access.md). */
  readonly routes?: Readonly<Record<string, readonly Declaration[]>>;
  /** Present if the role answers DNS. */
  readonly dns?: DnsNeighbor | undefined;
  /**
   * Resolves with the reason if the role cannot continue (for example after a failed fsync); never
   * rejects.
   */
  readonly failed: Promise<Error>;
  /**
   * Stops cleanly: accepts no new work, answers calls in progress, closes. Idempotent. `signal` is
   * what asked the process to end.
   */
  stop(signal?: StopSignal): Promise<void>;
  /** Reloads changed configuration (SIGHUP), if the role supports it. */
  reload?(): Promise<void>;
}

/** Invalid usage or configuration: one line that says what is wrong and where; exit code 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/**
 * The role has finished, and restarting it would not change that: one line; exit code 0, so that it
 * is not restarted.
 */
export class RoleOver extends Error {
  override readonly name = 'RoleOver';
}

/** The role cannot start or continue: one clear line; exit code 1. */
export class StartError extends Error {
  override readonly name = 'StartError';
}
