// Publishes the instance of `rollcall run` through the agent of its host. It repeats one complete
// report, so an agent that starts later or has lost its memory needs no steps of its own. One
// request runs at a time.

import { withDeadline } from '../../common/runtime/at-most.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { randomMark } from '../../common/runtime/random.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { namedProtocol } from '../../registry/records/instances/named-ports.ts';
import type { DefinitionFields, ServiceDefinition } from '../definitions/service-definition.ts';
import { notYetRegistered, type Standing } from '../publish/standing.ts';
import type { AgentFacts, Ending, RunReport } from '../sources/run-messages.ts';
import type { LocalService } from '../state/local-service.ts';
import { AgentRefusal, type LocalAgent } from './local-agent.ts';
import { deferredPauseMs, type Publication, type PublicationParts } from './publication.ts';

/** Also with a long TTL, an agent that has forgotten the instance gets it back soon. */
const reportPauseMsMax = 5_000;
const reportsPerTtl = 3;
/** While the instance is not registered. */
const retry = { minMs: 50, maxMs: 1_000 } as const;

const homeless: Standing = { kind: 'pending', problem: 'the agent does not know the address of this host' };

export interface AgentPublicationOptions extends PublicationParts, RoleEnvironment {
  readonly agent: LocalAgent;
  readonly ttlMs: number;
  /** Until the address of the host is known, a process on loopback would seem reachable. */
  readonly hasAddress: () => boolean;
  /** That of `--address`. Empty if it is the agent's, so that the instance stays behind the WAN address of its node. */
  readonly ownAddress: () => string;
  /** Called with each answer. */
  readonly onFacts: (facts: AgentFacts) => void;
}

export class AgentPublication implements Publication {
  readonly #options: AgentPublicationOptions;
  readonly #wrapper: string;
  readonly #task: Task;
  #standing = notYetRegistered;
  /** The essence of the last report that was begun. */
  #sent: string | undefined;
  #onDrained: (() => void) | undefined;
  #wasAccepted = false;
  #isAgentSilent = false;

  constructor(options: AgentPublicationOptions) {
    const { random, ttlMs } = options;
    this.#options = options;
    this.#wrapper = randomMark(random) + randomMark(random);
    this.#task = new Task(options, {
      name: 'report to the agent',
      retry: { ...retry, maxMs: Math.min(retry.maxMs, ttlMs / reportsPerTtl) },
      isReported: () => true,
      run: () => this.#send(),
    });
  }

  get standing(): Standing {
    return this.#standing.kind === 'registered' && this.#isOutdated() ? notYetRegistered : this.#standing;
  }

  get mayBeKnown(): boolean {
    return this.#wasAccepted && this.#standing.kind !== 'refused';
  }

  update(): void {
    if (!this.#isOutdated()) return;
    this.#task.resetPauses();
    void this.#task.runNow();
  }

  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve;
      this.update();
    });
  }

  async close(patienceMs: number, ending: Ending): Promise<void> {
    const { agent, clock, log } = this.#options;
    const sent = this.#task.stop();
    if (this.#sent === undefined) return;
    // A report that arrived after the removal would register the instance again.
    const removed = sent.then(() => agent.end(this.#wrapper, ending));
    await withDeadline(clock, patienceMs, removed).catch((error: unknown) => {
      if (!this.#wasAccepted) return;
      log.warn('could not deregister; the agent removes the instance by itself', { error: messageOf(error) });
    });
  }

  #report(): Omit<RunReport, 'isFirst'> | undefined {
    const [service] = this.#options.table.list();
    if (service === undefined) return undefined;
    const ttl = formatDuration(this.#options.ttlMs);
    return {
      service: { ...fieldsOf(service.definition), address: service.definition.address || this.#options.ownAddress() },
      ttl,
      ...checkOf(service),
      ...(service.httpPorts && { httpPorts: [...service.httpPorts] }),
      isDraining: this.#onDrained !== undefined,
    };
  }

  #isOutdated(): boolean {
    return essenceOf(this.#report()) !== this.#sent;
  }

  /** Rejects unless the instance is registered. */
  async #send(): Promise<number | undefined> {
    const report = this.#report();
    if (report === undefined) return undefined;
    if (this.#standing.kind === 'registered' && this.#isOutdated()) this.#standing = notYetRegistered;
    this.#sent = essenceOf(report);
    const isFirst = !this.#wasAccepted;
    await this.#exchange({ ...report, isFirst, defers: isFirst && !this.#options.mayReplace() });
    if (this.#task.isStopped) return undefined;
    const { standing } = this;
    if (standing.kind === 'registered') this.#onDrained?.();
    this.update();
    // While an agent restarts, the cluster keeps its instances: nothing can be said about them.
    if (!this.#isAgentSilent) this.#options.onChange();
    if (standing.kind !== 'registered') throw new Error(standing.problem);
    return Math.min(this.#options.ttlMs / reportsPerTtl, standing.isOfOther ? deferredPauseMs : reportPauseMsMax);
  }

  /** Never rejects. */
  async #exchange(report: RunReport): Promise<void> {
    const { agent, hasAddress, log, onFacts } = this.#options;
    try {
      const isReport = hasAddress();
      const answer = isReport
        ? await agent.report(this.#wrapper, report)
        : { ...(await agent.facts()), standing: homeless };
      if (this.#isAgentSilent) log.info('the agent answers', { agent: agent.url });
      this.#wasAccepted ||= isReport && !('isOfOther' in answer.standing);
      this.#isAgentSilent = false;
      this.#standing = isReport || answer.address === '' ? answer.standing : notYetRegistered;
      onFacts(answer);
    } catch (error) {
      if (error instanceof AgentRefusal) {
        this.#isAgentSilent = false;
        this.#standing = { kind: 'refused', problem: error.message };
        return;
      }
      if (!this.#isAgentSilent && !this.#task.isStopped) {
        log.warn('the agent does not answer; retrying', { agent: agent.url, error: messageOf(error) });
      }
      this.#isAgentSilent = true;
      this.#standing = { kind: 'pending', problem: `the agent at ${agent.url} does not answer` };
    }
  }
}

/** Another wording of the check's output can wait for the next regular report. */
function essenceOf(report: Omit<RunReport, 'isFirst'> | undefined): string | undefined {
  return report && JSON.stringify({ ...report, check: [report.check?.status, Boolean(report.check?.output)] });
}

function fieldsOf(definition: ServiceDefinition): DefinitionFields {
  const { service, id, address, port, tags, meta, weight, priority, zone, dropExpired } = definition;
  return {
    service,
    id,
    address,
    port: port || undefined,
    protocol: namedProtocol(definition),
    tags,
    meta,
    weight,
    priority,
    zone,
    drop_expired: dropExpired,
  };
}

/** The check does not run before the address of the host is known. */
function checkOf({ checks, definition, status }: LocalService): Pick<RunReport, 'check'> {
  const [check] = definition.checks;
  if (check === undefined) return {};
  const kind = `${check.target.kind}:${check.id}`;
  return { check: { name: check.name, kind, status, output: checks[0]?.state.summary ?? '' } };
}
