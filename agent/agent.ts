// Connects the table of services (state/) with its sources, its store and its publisher, and shows
// the result to the HTTP API. It decides nothing itself.

import type { JoinedAccess } from '../access/join/joined-host.ts';
import type { HostAddress } from '../common/client/host-address.ts';
import type { Sight } from '../common/metrics/hidden-services.ts';
import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import { MetricsPage } from '../common/port/operations/metrics-page.ts';
import type { DescriptorAccount } from '../common/runtime/limits/descriptor-pool.ts';
import type { LimitSize } from '../common/runtime/limits/held-requests.ts';
import type { TaskList } from '../common/runtime/tasks/task-list.ts';
import type { MaybePromise } from '../common/wire/api/call.ts';
import type { HostIntentions } from '../network/intentions/host-intentions.ts';
import type { NameClaim } from '../registry/publish/name-claim.ts';
import type { NodeDetails } from '../registry/records/nodes/node.ts';
import { ProblemList } from '../registry/records/nodes/problem-list.ts';
import { registerAgentMetrics } from './agent-metrics.ts';
import type { SourcedService } from './definitions/definition-files.ts';
import type { ContainerService } from './docker/containers.ts';
import { GuardedServices } from './guarded-services.ts';
import { Publisher } from './publish/publisher.ts';
import type { AgentControl } from './requests/agent-control.ts';
import type { NodeHealth, SelfDescription } from './requests/consul-shapes.ts';
import { LongPolls } from './requests/long-polls.ts';
import { ApiSource } from './sources/api-source.ts';
import { FileSource } from './sources/file-source.ts';
import { RunSource } from './sources/run-source.ts';
import { followStore } from './sources/stored-source.ts';
import { CriticalServices } from './state/critical-services.ts';
import type { LocalService } from './state/local-service.ts';
import { nodeSubject } from './state/maintenance.ts';
import type { LocalCheck } from './state/running-checks.ts';
import { ServiceTable, type ServiceTableOptions } from './state/service-table.ts';
import type { RegistrationStore } from './store/registration-store.ts';

export interface AgentOptions
  extends Omit<ServiceTableOptions, 'onChange' | 'onService' | 'onRemoval' | 'hostAddress'> {
  readonly hostAddress: HostAddress;
  readonly claim?: NameClaim;
  readonly details?: NodeDetails;
  readonly joined?: JoinedAccess | undefined;
  readonly intentions?: HostIntentions | undefined;
  readonly store: RegistrationStore;
  readonly self: Omit<SelfDescription, 'address'>;
  readonly metrics: MetricsRegistry;
  readonly tasks?: TaskList | undefined;
  readonly waitsLimit?: LimitSize;
  readonly descriptors?: DescriptorAccount;
  /** The list of the process; default: one of its own. */
  readonly problems?: ProblemList;
}

export class Agent implements AgentControl {
  readonly table: ServiceTable;
  readonly files: FileSource;
  readonly registrations: ApiSource;
  readonly runs: RunSource;
  readonly publisher: Publisher;
  readonly problems: ProblemList;
  readonly polls: LongPolls;
  readonly claim: NameClaim | undefined;
  /** Undefined unless the host has joined. */
  readonly guarded: GuardedServices | undefined;
  /** Reads the definition directory again, and resolves with its errors. */
  reload: () => Promise<readonly string[]> = async () => [];
  /** Hears the last services of a container that no longer exists. */
  onContainerRemoved: (services: readonly SourcedService[]) => void = () => {};
  readonly #options: AgentOptions;
  readonly #critical: CriticalServices;
  readonly #metricsPage: MetricsPage;

  /** Starts the checks of what the store has. */
  constructor(options: AgentOptions) {
    const { clock, hostAddress, intentions, log, node, problems = new ProblemList(options.tasks), random } = options;
    this.#options = options;
    this.problems = problems;
    this.polls = new LongPolls(clock, random, options.waitsLimit, options.descriptors);
    const table = new ServiceTable({
      ...options,
      hostAddress: () => hostAddress.current,
      onChange: () => publisher.changed(),
      onService: (id) => {
        this.polls.changed(id);
        intentions?.changed();
      },
      isGuarded: ({ port, service }, address) => intentions?.isGuarded(service, address, port) === true,
      refusalOfCheck: (check, place) => this.guarded?.refusalOfCheck(check, place),
      onRemoval: (key, note) => publisher.registrar?.explainDeletion(key, note),
    });
    const publisher: Publisher = new Publisher({ ...options, problems, table });
    this.table = table;
    this.publisher = publisher;
    this.claim = options.claim;
    this.guarded = intentions && new GuardedServices(intentions, table, hostAddress, clock, this.claim);
    this.files = new FileSource({ ...options, table, onProblems: (all) => problems.set('files', all) });
    this.registrations = new ApiSource({ ...options, table, defaults: { node } });
    this.runs = new RunSource({
      table,
      registrations: this.registrations,
      publisher,
      node,
      guardAhead: async (definition) => this.guarded?.guardAhead(definition, clock),
    });
    const services = (): readonly LocalService[] => table.list();
    registerAgentMetrics(options.metrics, { services, registrar: () => publisher.registrar });
    this.#metricsPage = new MetricsPage(clock, () => options.metrics.text());
    this.#critical = new CriticalServices({
      clock,
      services,
      onExpired: ({ definition: { id } }, { definition, state }) => {
        const fields = { service: id, check: definition.id, output: state.summary };
        log.warn('deregistering a service because its check stayed critical', fields);
        table.submit(id, { kind: 'critical for too long', checkId: definition.id });
      },
    });
    hostAddress.onChange(() => {
      problems.set('address', hostAddress.absence === undefined ? [] : [hostAddress.absence]);
      table.hostMoved(hostAddress.absence);
      publisher.changed();
    });
    followStore({ ...options, table, onProblems: (all) => problems.set('registrations', all) });
  }

  /** Replaces the services of containers, and reports the results of their HEALTHCHECKs. */
  setContainers(services: readonly ContainerService[]): void {
    this.table.submitAll('container', services);
  }

  stopChecks(): void {
    this.publisher.close();
    this.#critical.close();
    this.guarded?.callers.close();
    this.table.stop();
  }

  self(): SelfDescription {
    return { ...this.#options.self, id: this.publisher.details?.id, address: this.#options.hostAddress.current ?? '' };
  }

  services(): readonly LocalService[] {
    return this.table.list();
  }

  service(id: string): LocalService | undefined {
    return this.table.get(id);
  }

  checks(id: string): readonly LocalCheck[] {
    return this.table.checks(id);
  }

  get nodeHealth(): NodeHealth {
    return { checks: this.table.nodeChecks, maintenance: this.table.row(nodeSubject).maintenance };
  }

  notReady(): string | undefined {
    return this.publisher.notReady();
  }

  metricsText(sight?: Sight): MaybePromise<Buffer> {
    return this.#metricsPage.textFor(sight);
  }
}
