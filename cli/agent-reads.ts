// Decides whether a command that only reads, or that is about Consul's keys, asks the cluster or the agent of its host. The agent is for a
// user who has named no cluster, and cannot use the settings or the certificate of the machine.

import { isDenied } from '../common/client/is-denied.ts';
import type { Origin } from '../common/config/assignment.ts';
import { propertyName } from '../common/config/option.ts';
import { RangeRequest } from '../common/wire/api/generated/messages.ts';
import { foreignOptions } from '../registry/catalog/foreign-options.ts';
import { formatRecord } from '../registry/records/format-guard.ts';
import { ExitError, NoAgent, RemoteError } from './exit-error.ts';
import { createSession, type Session, type SessionEnvironment } from './session.ts';
import type { HostSettings } from './settings/host-settings.ts';
import { hasJoined, isFileClosed } from './settings/settings-hint.ts';

const namingFlags = ['endpoints', 'discovery-srv', 'user', 'cert', 'key'];
/** The agent has these settings of the host too. */
const sharedFlags = ['zone', ...Object.keys(foreignOptions)];

export interface Reading {
  readonly environment: SessionEnvironment;
  readonly host: HostSettings;
  readonly given: ReadonlyMap<string, Origin>;
  /** The agent shows a token only some services and nodes, which does not matter for keys. */
  readonly isAboutKeys?: boolean;
  /** With the cluster. */
  readonly session: Session;
  /** Runs the verb. It prints nothing before its first read has succeeded. */
  readonly run: (session: Session) => Promise<number>;
  /** Adds to an error of `session` which setting caused it. */
  readonly explained: (error: unknown) => unknown;
}

export async function readAnyWay(reading: Reading): Promise<number> {
  const { environment, explained, given, host, run, session } = reading;
  const isNamed = namingFlags.some((name) => given.has(name)) || host.problem !== undefined;
  const mayUseAgent = environment.openAgent !== undefined && !isNamed;
  const first = mayUseAgent && (await lacksCluster(reading)) ? await sessionWithAgent(reading) : undefined;
  if (first !== undefined && !(first instanceof NoAgent)) return run(first);
  try {
    return await run(session);
  } catch (error) {
    const isShutOut =
      isFileClosed(error, host) || (isDenied((error as Error).cause) && !(error instanceof RemoteError));
    const second =
      first ?? (mayUseAgent && isShutOut && host.path === undefined ? await sessionWithAgent(reading) : undefined);
    if (second !== undefined && !(second instanceof NoAgent)) return run(second);
    const failure = explained(error);
    // An error without a hint is not about the way to the cluster.
    const isAboutAccess = failure !== error && failure instanceof Error;
    if (second === undefined || !isAboutAccess) throw failure;
    if (failure instanceof ExitError) throw new ExitError(failure.exitCode, `${failure.message}; ${second.message}`);
    throw Object.assign(failure, { message: `${failure.message}; ${second.message}` });
  }
}

/** Whether no settings that this user may read lead to a cluster. */
async function lacksCluster({ host, session }: Reading): Promise<boolean> {
  if (host.path !== undefined) return false;
  if (host.access === 'denied' || hasJoined(host)) return true;
  if (host.used.has('endpoints') || host.used.has('discovery-srv')) return false;
  try {
    const request = RangeRequest.create({ key: Buffer.from(formatRecord.key()), serializable: true });
    await session.client.forEndpoint(session.endpoints[0]!).range(request, session.call(session.global.dialTimeout));
    return false;
  } catch {
    return true;
  }
}

/** Rejects if the agent refuses the token. */
async function sessionWithAgent({ environment, given, isAboutKeys, session }: Reading): Promise<Session | NoAgent> {
  const agent = await environment.openAgent!();
  const facts = await agent.facts(session.call()).catch((error: unknown) => {
    if (error instanceof NoAgent) return error;
    throw error;
  });
  if (facts instanceof NoAgent) return facts;
  if (facts.isFiltered && !isAboutKeys) {
    const whose = agent.hasToken
      ? 'your token may read'
      : 'may be read without a token; set CONSUL_HTTP_TOKEN to see more';
    environment.out.complain(`Note: ACLs are enforced, so this has only the services and nodes that ${whose}`);
  }
  const names = sharedFlags.filter((name) => !given.has(name)).map(propertyName);
  const shared = Object.entries(facts).filter(([name]) => names.includes(name));
  const global = { ...session.global, ...Object.fromEntries(shared) };
  return createSession(environment, { global, endpoints: [], credentials: undefined, agent });
}
