// The agent: receives definitions from files and from the API, and produces records for the
// registrar. It owns the list of services; its components (checks, registration, persistence, HTTP)
// do not depend on each other.

import type { MaybePromise } from '../common/api/call.ts';
import type { HostAddress } from '../common/host/host-address.ts';
import type { Logger } from '../common/log.ts';
import type { MetricsRegistry } from '../common/operations/metrics.ts';
import { MetricsPage } from '../common/operations/metrics-page.ts';
import type { Timer } from '../common/runtime/clock.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { ChangeNote } from '../registry/model/change-note.ts';
import { holderText } from '../registry/model/holder-text.ts';
import { registerAgentMetrics } from './agent-metrics.ts';
import type { AgentControl } from './api/agent-routes.ts';
import type { NodeHealth, SelfDescription } from './api/consul-shapes.ts';
import { LongPolls } from './api/long-polls.ts';
import { ApiRegistrations, apiSource } from './api-registrations.ts';
import type { RememberedStates } from './checks/check-memory.ts';
import type { RunningCheck } from './checks/running-check.ts';
import { CriticalServices } from './critical-services.ts';
import {
  DefinitionFiles,
  type FileContent,
  type FileVersions,
  type SourcedCheck,
  type SourcedService,
} from './definitions/definition-files.ts';
import { formatProblem } from './definitions/field-reader.ts';
import { type DefinitionDefaults, definitionLimits, type ServiceDefinition } from './definitions/service-definition.ts';
import { healthCheckId, healthReport } from './docker/container-checks.ts';
import type { ContainerService } from './docker/containers.ts';
import type { LocalService } from './local-service.ts';
import { type LocalCheck, LocalServices, type LocalServicesOptions } from './local-services.ts';
import type { RegistrationStore } from './store/registration-store.ts';
import { nodeRecord } from './sync/desired-records.ts';
import type { Registrar } from './sync/registrar.ts';

export interface AgentOptions extends Omit<LocalServicesOptions, 'onChange' | 'hostAddress'> {
  readonly node: string;
  readonly hostAddress: HostAddress;
  readonly log: Logger;
  readonly store: RegistrationStore;
  readonly self: Omit<SelfDescription, 'address'>;
  readonly metrics: MetricsRegistry;
}

/**
 * How long the first publication waits for the first results of new checks. After a restart, the
 * agent takes over its previous records; without this wait, those would turn critical for a moment.
 */
const firstResultsWaitMs = 1000;

export class Agent implements AgentControl {
  readonly #options: AgentOptions;
  readonly polls: LongPolls;
  readonly #defaults: DefinitionDefaults;
  readonly #files: DefinitionFiles;
  #fileContents: ReadonlyMap<string, FileContent> = new Map();
  /** Ids of services. */
  #inLastFiles: ReadonlySet<string> = new Set();
  readonly #local: LocalServices;
  readonly #registrations: ApiRegistrations;
  /** By id. */
  #fromFiles: ReadonlyMap<string, SourcedService> = new Map();
  /** Checks of the node that files define, by id. */
  #fileChecks: ReadonlyMap<string, SourcedCheck> = new Map();
  /** By id. */
  #fromContainers: ReadonlyMap<string, ContainerService> = new Map();
  /** Definitions in files whose services were critical for too long. A reload brings them back. */
  readonly #abandoned = new WeakSet<ServiceDefinition>();
  readonly #critical: CriticalServices;
  /** Problems already logged, so that a rescan does not log them again. */
  #known = new Set<string>();
  /** By subject. */
  readonly #problems = new Map<string, readonly string[]>();
  #registrar: Registrar | undefined;
  #reloadFiles: () => Promise<void> = async () => {};
  #changed: () => void = () => {};
  #publishing = false;
  #awaitsFirstResults = true;
  /** The registrar has the whole list, and further on only changes. */
  #hasPublished = false;
  /** Ends the wait for the first check results. */
  #firstResults: Timer | undefined;
  readonly #metricsPage: MetricsPage;

  constructor(options: AgentOptions) {
    this.#options = options;
    const printMetrics = registerAgentMetrics(options.metrics, {
      services: () => this.#local.list(),
      registrar: () => this.#registrar,
    });
    const { clock, hostAddress, random } = options;
    this.#metricsPage = new MetricsPage(clock, printMetrics);
    this.polls = new LongPolls(clock, random);
    this.#defaults = { node: options.node };
    this.#files = new DefinitionFiles({ ...this.#defaults, runsScripts: options.runsScripts ?? false });
    this.#local = new LocalServices({
      ...options,
      hostAddress: () => hostAddress.current,
      onChange: () => this.#publishSoon(),
    });
    this.#registrations = new ApiRegistrations({
      clock,
      log: options.log,
      store: options.store,
      defaults: this.#defaults,
      local: this.#local,
      fileOf: (id) => this.#fromFiles.get(id)?.source,
      fileOfCheck: (id) => this.#fileChecks.get(id)?.source,
      onNodeChecks: () => this.#applyNodeChecks(),
      onService: (id) => {
        // A container may have the id of a service that the API has just removed.
        if (this.#fromContainers.has(id) && this.#local.get(id) === undefined) this.#apply();
        this.polls.changed(id);
      },
      onDeregister: (key, note) => this.#registrar?.explainDeletion(key, note),
    });
    this.#critical = new CriticalServices({
      clock,
      services: () => this.#local.list(),
      onExpired: (service, check) => this.#abandon(service, check),
    });
    hostAddress.onChange(() => this.#apply());
  }

  /** Loads what was registered over the API. */
  loadStored(): void {
    this.#options.store.onChange(() => this.loadStored());
    this.setProblems('registrations', this.#registrations.load());
    this.#apply();
  }

  /** Before the first `setFiles`: what the last agent returned there. */
  recallFiles(versions: ReadonlyMap<string, FileVersions>): void {
    this.#files.recall(versions);
    this.#inLastFiles = this.#files.serviceIds;
  }

  /** Whether a definition file had this service when the last agent ended. */
  hadInFile(id: string): boolean {
    return this.#inLastFiles.has(id);
  }

  /** The definition files that keep the ids that others define, too. */
  get contestedOwners(): Readonly<Record<string, string>> {
    return this.#files.contestedOwners;
  }

  /** `contestedOwners` of the last agent, which may have had no disk to keep them. */
  recallOwners(owners: Readonly<Record<string, string>>): void {
    const own = this.contestedOwners;
    if (Object.keys(own).every((key) => (owners[key] ?? own[key]) === own[key])) return;
    this.#files.recallOwners(owners);
    this.setFiles(this.#fileContents);
  }

  /**
   * Applies the current contents of the definition directory. Returns what the next agent must know
   * of them.
   */
  setFiles(files: ReadonlyMap<string, FileContent>): ReadonlyMap<string, FileVersions> {
    this.#fileContents = files;
    const { services, nodeChecks, problems } = this.#files.load(files);
    this.#fileChecks = nodeChecks;
    const before = [...this.#fromFiles].map(([id, { source }]) => ({ id, source, key: this.#local.get(id)?.key }));
    this.#fromFiles = new Map(services.map((service) => [service.definition.id, service]));
    for (const { definition } of services) this.#abandoned.delete(definition);
    this.#registrations.foundElsewhere(this.#fromFiles.keys());
    const known = new Set(problems.map(formatProblem));
    for (const problem of known) {
      if (!this.#known.has(problem)) this.#options.log.error('invalid service definition', { problem });
    }
    this.#known = known;
    this.#publishSoon();
    const counts = { files: files.size, services: services.length, problems: problems.length };
    this.#options.log.info('service definitions loaded', counts);
    this.#apply();
    const removed = before.filter(({ id }) => this.#local.get(id) === undefined);
    for (const { key, source } of removed) {
      if (key !== undefined) this.#registrar?.explainDeletion(key, this.#noteOf(`no longer defined in ${source}`));
    }
    void this.#registrations.forget(removed.map(({ id }) => id));
    return this.#files.versions;
  }

  /**
   * What operators should correct on this host, besides definition files. Others learn of it, too.
   */
  setProblems(subject: 'clock' | 'containers' | 'disk' | 'registrations', problems: readonly string[]): void {
    if (JSON.stringify(this.#problems.get(subject) ?? []) === JSON.stringify(problems)) return;
    this.#problems.set(subject, problems);
    this.#publishSoon();
  }

  /** Replaces the services of containers, and reports the results of their HEALTHCHECKs. */
  setContainers(services: readonly ContainerService[]): void {
    const before = this.#fromContainers;
    this.#fromContainers = new Map(services.map((service) => [service.definition.id, service]));
    if (this.#registrations.foundElsewhere(this.#fromContainers.keys())) this.#apply();
    const ended = [...before].filter(([id, { source }]) => {
      return !this.#fromContainers.has(id) && this.#local.get(id)?.source === source;
    });
    for (const [id, { source }] of ended) {
      const key = this.#local.get(id)?.key;
      if (key !== undefined) this.#registrar?.explainDeletion(key, this.#noteOf(`${source} has ended`));
      this.#local.remove(id);
      this.polls.changed(id);
    }
    if (ended.length > 0) void this.#registrations.forget(ended.map(([id]) => id));
    for (const service of services) {
      const { definition, health, source } = service;
      const earlier = before.get(definition.id);
      if (earlier?.definition !== definition) this.#putContainer(service, earlier?.source);
      const registered = this.#local.get(definition.id);
      if (health === undefined || registered?.source !== source) continue;
      const check = registered.checks.find((each) => each.definition.id === healthCheckId(definition.id));
      const { note, status } = healthReport(health);
      check?.report?.(status, note);
    }
  }

  /** Does nothing if the id belongs to a service from another source than `earlierSource`. */
  #putContainer(service: ContainerService, earlierSource: string | undefined): void {
    const { id } = service.definition;
    const current = this.#local.get(id);
    const isFree = !this.#fromFiles.has(id) && this.#local.size < definitionLimits.services;
    if (current === undefined ? !isFree : current.source !== earlierSource) return;
    this.#local.put(service);
    this.polls.changed(id);
  }

  onReload(reloadFiles: () => Promise<void>): void {
    this.#reloadFiles = reloadFiles;
  }

  /** Calls `listener` after services or checks have changed. */
  onChange(listener: () => void): void {
    this.#changed = listener;
  }

  /** Starts publishing. All services to be registered at the start must have been loaded. */
  publishTo(registrar: Registrar): void {
    this.#registrar = registrar;
    this.#publish();
  }

  stopChecks(): void {
    this.#firstResults?.cancel();
    this.#critical.close();
    this.#local.stop();
  }

  /** The state of every check, for the next run of the agent. */
  checkMemories(): RememberedStates {
    return this.#local.memories();
  }

  self(): SelfDescription {
    return { ...this.#options.self, address: this.#options.hostAddress.current ?? '' };
  }

  services(): readonly LocalService[] {
    return this.#local.list();
  }

  service(id: string): LocalService | undefined {
    return this.#local.get(id);
  }

  checks(id: string): readonly LocalCheck[] {
    return this.#local.checks(id);
  }

  get nodeHealth(): NodeHealth {
    const { nodeChecks: checks, nodeMaintenance: maintenance } = this.#local;
    return { checks, maintenance };
  }

  get registrations(): ApiRegistrations {
    return this.#registrations;
  }

  async reload(): Promise<void> {
    await this.#reloadFiles();
  }

  notReady(): string | undefined {
    if (this.#registrar?.leaseId === undefined) return 'no lease: the cluster is not reachable';
    const keys = this.#local.list().map(({ key }) => key);
    const homeless = keys.filter((key) => key === undefined).length;
    const { problem } = this.#options.hostAddress;
    if (homeless > 0 && problem !== undefined) return `services without an address: ${homeless}: ${problem}`;
    const pending = keys.filter((key) => key === undefined || this.#registrar?.stateOf(key) === 'pending').length;
    return pending === 0 ? undefined : `services not registered yet: ${pending}`;
  }

  metricsText(): MaybePromise<Buffer> {
    return this.#metricsPage.text();
  }

  #noteOf(why: string): ChangeNote {
    return { by: holderText({ node: this.#options.node, holder: 'agent' }), why };
  }

  /** Removes a service that has been critical for too long. */
  #abandon({ definition, source }: LocalService, check: RunningCheck): void {
    const { log } = this.#options;
    const note = this.#noteOf(`check ${check.definition.id} was critical for too long`);
    const fields = { service: definition.id, check: check.definition.id, output: check.state.summary };
    log.warn('deregistering a service because its check stayed critical', fields);
    if (source !== apiSource) {
      const key = this.#local.get(definition.id)?.key;
      if (key !== undefined) this.#registrar?.explainDeletion(key, note);
      this.#abandoned.add(definition);
      this.#apply();
      return;
    }
    this.#registrations
      .deregister(definition.id, note)
      .catch((error: unknown) =>
        log.error('cannot deregister the service', { service: definition.id, error: messageOf(error) }),
      );
  }

  /**
   * Files take precedence over the API, because they are what an operator looks at. Both take
   * precedence over containers, because an image must not replace a service of the host.
   */
  #apply(): void {
    const fromApi = this.#registrations.services().filter(({ definition }) => !this.#fromFiles.has(definition.id));
    const chosen = new Set([...this.#fromFiles.keys(), ...fromApi.map(({ definition }) => definition.id)]);
    const room = Math.max(0, definitionLimits.services - chosen.size);
    const fromContainers = [...this.#fromContainers.values()]
      .filter(({ definition }) => !chosen.has(definition.id) && !this.#abandoned.has(definition))
      .slice(0, room);
    const polled = this.polls.keys().map((id) => [id, this.#local.get(id)] as const);
    this.#applyNodeChecks();
    const fromFiles = [...this.#fromFiles.values()].filter(({ definition }) => !this.#abandoned.has(definition));
    this.#local.replace([...fromFiles, ...fromApi, ...fromContainers]);
    for (const [id, before] of polled) if (this.#local.get(id) !== before) this.polls.changed(id);
  }

  #applyNodeChecks(): void {
    const fromApi = this.#registrations.nodeChecks().filter(({ id }) => !this.#fileChecks.has(id));
    this.#local.replaceNodeChecks([...[...this.#fileChecks.values()].map(({ definition }) => definition), ...fromApi]);
  }

  /** Many checks may change in one turn; the registrar gets a single list. */
  #publishSoon(): void {
    if (this.#publishing) return;
    this.#publishing = true;
    this.#options.clock.atTurnEnd(() => {
      this.#publishing = false;
      this.#publish();
      this.#changed();
    });
  }

  #publish(): void {
    const { clock, hostAddress, node } = this.#options;
    // Never publish a partial list: the registrar would deregister the missing services.
    const isAddressOpen = hostAddress.current === undefined && hostAddress.problem === undefined;
    if (this.#registrar === undefined || isAddressOpen) return;
    if (this.#awaitsFirstResults) {
      // Checks start once the address of the host is known, and so does this wait.
      this.#firstResults ??= clock.after(firstResultsWaitMs, () => {
        this.#awaitsFirstResults = false;
        this.#publish();
      });
      if (!this.#local.allChecksHaveRun()) return;
      this.#firstResults.cancel();
      this.#awaitsFirstResults = false;
    }
    const changes = this.#local.takeChanges();
    const report = {
      checks: this.#local.nodeReports,
      problems: [...[...this.#problems.values()].flat(), ...this.#registrations.problems, ...this.#known],
    };
    const own = hostAddress.current === undefined ? [] : [nodeRecord(node, hostAddress.current, report)];
    const ofNode = own.map(({ key, record }) => [key, record] as const);
    if (this.#hasPublished) this.#registrar.change(new Map([...changes, ...ofNode]));
    else this.#registrar.setDesired(new Map([...this.#local.records(), ...ofNode]));
    this.#hasPublished = true;
  }
}
