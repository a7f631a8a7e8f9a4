// The registration of the process that `rollcall run` has started: from the moment at which its
// port is known, through changes of port and address, to the drain before its end.

import type { HostAddress } from '../../common/client/host-address.ts';
import { formatHostPort } from '../../common/config/host-port.ts';
import { silentLogger } from '../../common/log.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import type { ProbeFor } from '../checks/create-probe.ts';
import { ProbeGate } from '../checks/probe-gate.ts';
import { usesTcp } from '../definitions/port-check.ts';
import type { ServiceDefinition } from '../definitions/service-definition.ts';
import type { Ending } from '../sources/run-messages.ts';
import type { LocalService } from '../state/local-service.ts';
import { ServiceTable } from '../state/service-table.ts';
import { noRegistrationStore } from '../store/registration-store.ts';
import { type Announcement, Announcements } from './announcements.ts';
import { candidatePorts, type PortChoice, reachability } from './choose-port.ts';
import { type FollowPortOptions, followPort } from './follow-port.ts';
import type { Publication, PublicationParts } from './publication.ts';

/** How long the end waits for the cluster. */
const clusterPatienceMs = 2000;
/** If nothing shows where a process listens, it has started once it has run for this long. */
const startMs = 3000;

export interface WrappedServiceOptions extends Pick<FollowPortOptions, 'sockets' | 'anyPortRange' | 'onSeveralPorts'> {
  readonly publish: (parts: PublicationParts) => Publication;
  readonly environment: RoleEnvironment;
  readonly probeFor: ProbeFor;
  readonly hostAddress: HostAddress;
  readonly node: string;
  /** The user chose the address, so it is right whatever the process listens on. */
  readonly hasOwnAddress: boolean;
  readonly service: string;
  readonly definitionAt: (port: number) => ServiceDefinition;
  /** Undefined to find out where the process listens; 0 if it listens nowhere. */
  readonly port: number | undefined;
  /** See `FollowPortOptions.wanted`. */
  readonly wantedPort: number | undefined;
  /** See `AnnouncementsOptions.flags`. */
  readonly reachFlags: string | undefined;
}

export class WrappedService {
  readonly #options: WrappedServiceOptions;
  readonly #publication: Publication;
  readonly #table: ServiceTable;
  readonly #announcements: Announcements;
  readonly #search: { cancel(): void } | undefined;
  readonly #startedMs: number;
  #hasDeferred = false;
  #found: PortChoice | undefined;
  #problem: string | undefined;
  #loggedStatus: CheckStatus = 'critical';
  #wasPassing = false;
  #isEnding = false;

  constructor(options: WrappedServiceOptions) {
    this.#options = options;
    const { environment, hostAddress, node, port, publish, reachFlags, service } = options;
    const { clock, log, random } = environment;
    this.#startedMs = clock.monotonicMs();
    this.#table = new ServiceTable({
      clock,
      random,
      // `#look` logs the changes of the check.
      log: silentLogger,
      node,
      gate: new ProbeGate({ clock }),
      probeFor: options.probeFor,
      hostAddress: () => hostAddress.current,
      store: noRegistrationStore(),
      onChange: () => this.#publish(),
    });
    this.#publication = publish({
      table: this.#table,
      mayReplace: () => this.#mayReplace(),
      onChange: () => this.#look(),
    });
    this.#announcements = new Announcements({
      clock,
      log,
      service,
      flags: reachFlags,
      outcome: () => this.#outcome(),
    });
    hostAddress.onChange(() => this.#define());
    if (port === undefined) this.#search = this.#follow();
    this.#define();
  }

  /**
   * Takes the service out of the answers and lets the process go on for `drainMs`, for clients that
   * still have an old answer. Resolves at once if nobody can have found it.
   */
  async drain(drainMs: number, exited: Promise<unknown>): Promise<void> {
    const { clock } = this.#options.environment;
    this.#end();
    if (!this.#wasPassing || !this.#publication.mayBeKnown) return;
    await atMost(clock, clusterPatienceMs, Promise.race([this.#publication.drain(), exited]));
    await atMost(clock, drainMs, exited);
  }

  /** Deregisters. Never rejects. */
  async close(ending: Ending): Promise<void> {
    this.#end();
    this.#table.stop();
    await this.#publication.close(clusterPatienceMs, ending);
  }

  #end(): void {
    this.#isEnding = true;
    this.#search?.cancel();
    this.#announcements.close();
  }

  /** It has been in the answers, so clients may know it. */
  get wasPassing(): boolean {
    return this.#wasPassing;
  }

  /** Undefined while it is unknown; 0 if the service has none. */
  get port(): number | undefined {
    return this.#options.port ?? this.#found?.port;
  }

  get #current(): LocalService | undefined {
    return this.#table.list()[0];
  }

  #mayReplace(): boolean {
    const { environment, sockets } = this.#options;
    const service = this.#current;
    if (service === undefined || service.status === 'critical') return false;
    const { port, protocol } = service.definition;
    const isVisible = port !== 0 && usesTcp(protocol) && process.platform === 'linux';
    if (isVisible) return sockets().some((socket) => socket.port === port);
    return environment.clock.monotonicMs() - this.#startedMs >= startMs;
  }

  #follow(): { cancel(): void } {
    const { anyPortRange, environment, onSeveralPorts, sockets, wantedPort: wanted } = this.#options;
    return followPort({
      clock: environment.clock,
      sockets,
      wanted,
      anyPortRange,
      onSeveralPorts,
      isHealthy: () => this.#current?.status === 'passing',
      onChoice: (choice) => {
        this.#found = choice;
        this.#define();
      },
    });
  }

  /** Registers the process as it can be reached now. */
  #define(): void {
    const { definitionAt, hasOwnAddress, hostAddress } = this.#options;
    if (this.#isEnding) return;
    const known = this.port;
    if (known === undefined) {
      this.#publication.update();
      return;
    }
    let definition = definitionAt(known);
    if (this.#found !== undefined && !hasOwnAddress) {
      const { address, problem } = reachability(this.#found, hostAddress.current);
      definition = { ...definition, address };
      this.#problem = problem;
    }
    this.#table.submitAll('file', [{ source: 'rollcall run', definition }]);
    this.#table.hostMoved();
    this.#publish();
  }

  #publish(): void {
    if (this.#isEnding) return;
    this.#wasPassing ||= this.#current?.status === 'passing';
    this.#publication.update();
    this.#look();
  }

  /** A check is logged once the cluster has its status: users take "passing" for "registered". */
  #look(): void {
    if (this.#isEnding) return;
    const service = this.#current;
    const check = service?.checks[0];
    const { standing } = this.#publication;
    if (standing.kind === 'registered' && standing.isOfOther && !this.#hasDeferred) {
      this.#hasDeferred = true;
      const message = 'another process serves as this instance, and stays registered until this one listens';
      this.#options.environment.log.warn(message, { service: service?.definition.id });
    }
    const isNews = check !== undefined && check.state.status !== this.#loggedStatus;
    if (isNews && standing.kind === 'registered') {
      const { status, summary } = check.state;
      const fields = { service: service?.definition.id, check: check.definition.id, output: summary };
      this.#options.environment.log[status === 'passing' ? 'info' : 'warn'](
        `check ${this.#loggedStatus} -> ${status}`,
        fields,
      );
      this.#loggedStatus = status;
    }
    this.#announcements.look();
  }

  #outcome(): Announcement {
    const { hostAddress } = this.#options;
    const { standing } = this.#publication;
    if (standing.kind === 'refused') return { kind: 'mistake', problem: standing.problem };
    const service = this.#current;
    if (service === undefined) {
      const problem = 'none of its processes listens on a port; choose one with --port, or --port 0 if it needs none';
      return { kind: 'pending', problem };
    }
    if (this.#problem !== undefined) {
      const problem = `${this.#problem}; let it listen on 0.0.0.0, or choose an address with --address`;
      return { kind: 'mistake', problem };
    }
    if (service.key === undefined) {
      return {
        kind: 'pending',
        problem: hostAddress.problem ?? (standing.kind === 'pending' ? standing.problem : 'it has no address'),
      };
    }
    const failing = service.checks.find(({ state }) => state.status !== 'passing');
    if (failing !== undefined) {
      const problem = this.#misplaced(service.definition.port) ?? failing.state.summary;
      return { kind: 'pending', problem: problem || 'its check has not run' };
    }
    if (standing.kind === 'pending') return standing;
    if (standing.withheld !== undefined) return { kind: 'pending', problem: standing.withheld };
    const { address, port } = service.definition;
    const host = address || (hostAddress.current ?? '');
    return { kind: 'resolvable', place: port === 0 ? host : formatHostPort({ host, port }) };
  }

  /** Where the process listens, if clients cannot reach it on the port that the user chose. */
  #misplaced(port: number): string | undefined {
    const { anyPortRange, hostAddress, sockets } = this.#options;
    const found = port === 0 ? [] : candidatePorts(sockets(), { wanted: port, anyPortRange });
    const [choice] = found;
    if (choice === undefined) return undefined;
    if (choice.port !== port)
      return `it listens on port ${found.map((each) => each.port).join(' and ')}, not on ${port}`;
    return reachability(choice, hostAddress.current).problem;
  }
}
