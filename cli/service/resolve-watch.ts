// `service resolve --watch`: gives the instances of a name with their shares to a command, at once and after each change.
// It asks the agent of its host, so that drains wait for the command, and reads the cluster only if there is no agent.

import { basename } from 'node:path';
import { silentLogger } from '../../common/log.ts';
import { printableLine } from '../../common/printable-text.ts';
import { createBackoff } from '../../common/runtime/backoff.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { jsonAs } from '../../common/runtime/json-in.ts';
import { hiddenName } from '../../common/runtime/limits/holder-names.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { directList, resolveDirect } from '../../registry/direct/direct-list.ts';
import { type ResolvedList, resolvedList, resolvedListOf, resolvePath } from '../../registry/direct/resolved-list.ts';
import { formatServiceName, misreadText, type ServiceName } from '../../registry/records/names/service-name.ts';
import { unaliased } from '../../registry/records/routing/service-alias.ts';
import { HostAddresses } from '../../registry/resolve/host-addresses.ts';
import { selectorOf } from '../../registry/resolve/name-selector.ts';
import { obstacleText, settled } from '../../registry/resolve/resolution.ts';
import { ExitError, exitCodes, NoAgent } from '../exit-error.ts';
import type { LocalAgent } from '../local-agent.ts';
import { readClientName } from '../reads/known-names.ts';
import { readAliases } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';
import { withResolver } from '../sites/command-resolver.ts';
import { runWithin } from '../terminal/child-command.ts';

/** The changes within this time after a first one share a run. */
const gatherMs = 200;
/** From the start of one run to that of the next. A reload costs a server its idle connections. */
const runPeriodMs = 1_000;
const commandMs = 60_000;
const retry = { minMs: 1_000, maxMs: 10_000 } as const;
const agentWaitSeconds = 60;
const leaveMs = 1_000;
const clusterPollMs = 1_000;

export interface WatchRequest {
  readonly name: ServiceName;
  /** Empty: the lists are printed. */
  readonly command: readonly string[];
  /** Undefined if the user has named a cluster. */
  readonly agent: LocalAgent | undefined;
}

/** Runs until it is interrupted. A list that cannot be read is never passed on, so the last one stays in force. */
export async function watchResolved(session: Session, request: WatchRequest): Promise<number> {
  const { clock, out, random } = session;
  const interruption = new AbortController();
  const { signal } = interruption;
  const source = new ListSource(session, request, signal);
  const backoff = createBackoff({ ...retry, random });
  let applied: string | undefined;
  let ranMs = Number.NEGATIVE_INFINITY;
  let problem = '';
  session.onInterrupt(() => interruption.abort());
  while (!signal.aborted) {
    try {
      let list = await source.read(problem === '' ? applied : undefined);
      if (applied !== undefined && list.hash !== applied) {
        await sleep(clock, Math.max(gatherMs, ranMs + runPeriodMs - clock.monotonicMs()), signal);
        list = await source.read(undefined);
      }
      if (list.hash !== applied && !signal.aborted) {
        const isFirst = ranMs === Number.NEGATIVE_INFINITY;
        // A command that fails may have done a part of its work.
        [applied, ranMs] = [undefined, clock.monotonicMs()];
        await apply(session, { ...request, isFirst, signal }, list);
        applied = list.hash;
      }
      if (problem !== '') out.complain(`${formatServiceName(request.name)} is up to date again`);
      problem = '';
      backoff.reset();
    } catch (error) {
      if (signal.aborted) break;
      if (error instanceof MissingCommand) return source.leave().then(() => Promise.reject(error));
      if (messageOf(error) !== problem) out.complain(`Warning: ${printableLine(messageOf(error))}; trying again`);
      problem = messageOf(error);
      await sleep(clock, backoff.nextMs(), signal);
    }
  }
  await source.leave();
  return 0;
}

/** The command could not even be started the first time, so its name is probably wrong. */
class MissingCommand extends ExitError {}

interface Run extends WatchRequest {
  readonly isFirst: boolean;
  readonly signal: AbortSignal;
}

/** Rejects if the command fails. */
async function apply({ clock, env, out, printer }: Session, run: Run, list: ResolvedList): Promise<void> {
  const { command, isFirst, name, signal } = run;
  const isJson = printer.format === 'json';
  const lines = list.instances.map(({ hostPort, weight }) => `${printableLine(hostPort)} ${weight}\n`);
  const input = isJson ? `${JSON.stringify(list)}\n` : lines.join('');
  if (lines.length === 0)
    out.complain(`Warning: ${formatServiceName(name)} has no available instance, so the list is empty`);
  if (command.length === 0) return out.write(isJson ? input : `${input}\n`);
  const { failure, hasStarted } = await runWithin(command, { clock, env, input, signal, timeoutMs: commandMs });
  if (isFirst && !hasStarted) throw new MissingCommand(exitCodes.error, failure!);
  if (failure !== undefined) throw new Error(`${command[0]}: ${failure}`);
}

class ListSource {
  readonly #session: Session;
  readonly #request: WatchRequest;
  readonly #signal: AbortSignal;
  /** For the lists from the cluster. */
  readonly #hosts: HostAddresses;
  #reads = 0;
  /** Once the agent has answered, it is waited for. Its answers have a history, and outlast the cluster. */
  #way: 'agent' | 'cluster' | undefined;

  constructor(session: Session, request: WatchRequest, signal: AbortSignal) {
    this.#signal = signal;
    this.#session = session;
    this.#request = request;
    this.#hosts = new HostAddresses({
      clock: session.clock,
      isOwn: () => false,
      log: silentLogger,
      lookup: session.lookUpHost,
    });
  }

  /** With the hash of the list that is in use, this waits for some time for another. */
  async read(applied: string | undefined): Promise<ResolvedList> {
    const { agent } = this.#request;
    try {
      if (agent !== undefined) return await this.#fromAgent(agent, applied);
    } catch (error) {
      if (this.#way === 'agent' || this.#signal.aborted || !(error instanceof NoAgent)) throw error;
    }
    if (applied !== undefined) await sleep(this.#session.clock, clusterPollMs, this.#signal);
    const list = await this.#fromCluster();
    if (this.#way === undefined)
      this.#session.out.complain('Note: this reads the cluster and not an agent, so drains do not wait for it');
    this.#way = 'cluster';
    return list;
  }

  /** Drains no longer wait for this process. Never rejects. */
  async leave(): Promise<void> {
    this.#hosts.close();
    if (this.#way !== 'agent' || this.#request.command.length === 0) return;
    await this.#request.agent!.request({ target: this.#target({ leave: '' }), timeoutMs: leaveMs }).catch(() => {});
  }

  /** A restart with the same command takes the place of its predecessor. Arguments may be secret, so they are hashed. */
  #target(more: Readonly<Record<string, string>>): string {
    const { command, name } = this.#request;
    const client = `service resolve -- ${basename(command[0] ?? '')} ${hiddenName('', JSON.stringify(command)).trim()}`;
    // A person who only looks at the lists must not delay drains.
    const query = new URLSearchParams({
      ...more,
      ...(command.length > 0 && { client }),
      ...(name.datacenter && { dc: name.datacenter }),
    });
    return `${resolvePath}/${encodeURIComponent(formatServiceName(name))}?${query}`;
  }

  async #fromAgent(agent: LocalAgent, applied: string | undefined): Promise<ResolvedList> {
    const target = this.#target(applied === undefined ? {} : { hash: applied, wait: `${agentWaitSeconds}s` });
    const { text } = await agent.request({ target, signal: this.#signal, timeoutMs: 1_250 * agentWaitSeconds });
    const list = jsonAs(resolvedList, text);
    if (list === undefined) throw new NoAgent('the agent is not one of Rollcall');
    this.#way = 'agent';
    return list;
  }

  async #fromCluster(): Promise<ResolvedList> {
    const [{ name }, hosts] = [this.#request, this.#hosts];
    const service = unaliased(await readAliases(this.#session), name.service);
    const query = { service, datacenter: name.datacenter, selector: selectorOf(name) };
    return withResolver(this.#session, { service, namesDatacenter: true }, async (resolver) => {
      // This reads the datacenters whose host names matter.
      await resolver.settle(query);
      hosts.follow(Object.assign(new Set(resolver.hostNames), { version: this.#reads++ }));
      const resolution = await settled((mayWait) => resolveDirect({ hosts, resolver }, query, mayWait));
      if (resolution.kind === 'unavailable') throw new Error(obstacleText(resolution.obstacle));
      const isMisread =
        name.tag &&
        resolution.tier.whole.size === 0 &&
        !(await readClientName(this.#session, `${name.tag}.${name.service}`, {})).tag;
      if (isMisread) throw new Error(misreadText(`${name.tag}.${name.service}`, name));
      return resolvedListOf(
        service,
        directList({ hosts, resolver }, resolution),
        resolver.home.datacenter,
        resolution.tier.whole.size > 0,
      );
    });
  }
}
