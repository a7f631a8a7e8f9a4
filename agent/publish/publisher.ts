// Hands the records of the table to the registrar, with that of the node. It decides when the first
// list is complete, because the registrar deregisters whatever that lacks.

import type { JoinedAccess } from '../../access/join/joined-host.ts';
import type { HostAddress } from '../../common/client/host-address.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { RecordChanges } from '../../registry/publish/desired-record.ts';
import type { Registrar } from '../../registry/publish/registrar.ts';
import type { AclReport } from '../../registry/records/nodes/acl-report.ts';
import type { NodeDetails } from '../../registry/records/nodes/node.ts';
import type { ProblemList } from '../../registry/records/nodes/problem-list.ts';
import { isRecovered } from '../definitions/recovered-fields.ts';
import { nodeRecord } from '../state/desired-records.ts';
import type { ServiceTable } from '../state/service-table.ts';
import { notYetRegistered, type Standing } from './standing.ts';

/**
 * How long the first publication waits for the first results of new checks. After a restart, the
 * agent takes over its previous records; without this wait, those would turn critical for a moment.
 */
const firstResultsWaitMs = 1000;

export interface PublisherOptions {
  readonly table: ServiceTable;
  readonly problems: ProblemList;
  readonly node: string;
  readonly details?: NodeDetails;
  readonly joined?: JoinedAccess | undefined;
  readonly hostAddress: HostAddress;
  readonly clock: Clock;
}

export class Publisher {
  /** Called once at the end of a turn in which something has changed. */
  onChange: () => void = () => {};
  /** Called with the records that have changed, also before `begin`, which needs the cluster. */
  onRecords: (records: RecordChanges) => void = () => {};
  readonly #options: PublisherOptions;
  #details: NodeDetails | undefined;
  #acls: AclReport | undefined;
  #registrar: Registrar | undefined;
  #phase: 'awaits results' | 'complete' | 'published' = 'awaits results';
  #firstResults: Timer | undefined;
  #isDue = false;
  /** The keys that `onRecords` got before the registrar. */
  #earlyKeys: readonly string[] = [];

  constructor(options: PublisherOptions) {
    this.#options = options;
    this.#details = options.details;
    options.problems.onChange(() => this.changed());
  }

  get details(): NodeDetails | undefined {
    return this.#details;
  }

  /** Undefined until `begin`. */
  get registrar(): Registrar | undefined {
    return this.#registrar;
  }

  /** All sources must have been read. */
  begin(registrar: Registrar): void {
    this.#registrar = registrar;
    this.#publish();
  }

  setNodeId(id: string): void {
    this.#details = { meta: {}, ...this.#details, id };
    this.changed();
  }

  /** The ACLs that this host enforces, for operators. */
  setAcls(acls: AclReport): void {
    this.#acls = acls;
    this.changed();
  }

  /** Many checks may change in one turn; the registrar gets a single list. */
  changed(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#options.clock.atTurnEnd(() => {
      this.#isDue = false;
      this.#publish();
      this.onChange();
    });
  }

  /** Undefined if the cluster has every service; otherwise the reason, in one line. */
  notReady(): string | undefined {
    const { hostAddress, joined, table } = this.#options;
    // Its lease may seem to live for some more seconds.
    if (joined?.refusal !== undefined) return joined.refusal;
    if (hostAddress.absence !== undefined) return hostAddress.absence;
    if (this.#registrar?.leaseId === undefined) return 'no lease: the cluster is not reachable';
    const keys = table.list().map(({ key }) => key);
    const homeless = keys.filter((key) => key === undefined).length;
    const { problem } = hostAddress;
    if (homeless > 0 && problem !== undefined) return `services without an address: ${homeless}: ${problem}`;
    const pending = keys.filter((key) => key === undefined || this.#registrar?.stateOf(key) === 'pending');
    if (pending.length === 0) return undefined;
    const refusal = pending.map((key) => this.#registrar?.refusalOf(key)).find((each) => each !== undefined);
    return `services not registered yet: ${pending.length}${refusal === undefined ? '' : `: ${refusal}`}`;
  }

  /** The names of the services that will be registered: those that nothing has refused so far. */
  expectedServices(): string[] {
    const { hostAddress, table } = this.#options;
    const isRefused = (key: string | undefined): boolean =>
      this.#registrar?.refusalOf(key) !== undefined ||
      (key === undefined ? hostAddress.problem !== undefined : this.#registrar?.stateOf(key) === 'yielded');
    return table.list().flatMap(({ definition, key }) => (isRefused(key) ? [] : definition.service));
  }

  /** Whether the cluster has this service with the changes so far. */
  async standingOf(id: string): Promise<Standing> {
    const { clock, hostAddress, joined, table } = this.#options;
    if (this.#isDue) await new Promise<void>((resolve) => clock.atTurnEnd(resolve));
    if (joined?.refusal !== undefined) return { kind: 'pending', problem: joined.refusal };
    const key = table.get(id)?.key;
    const state = key === undefined ? 'pending' : this.#registrar?.stateOf(key);
    if (state === 'registered') return { kind: 'registered' };
    if (state === 'yielded') return { kind: 'refused', problem: 'another agent or process has registered its key' };
    const refusal = this.#registrar?.refusalOf(key);
    if (refusal !== undefined) return { kind: 'refused', problem: `the cluster refuses the agent: ${refusal}` };
    if (this.#registrar?.leaseId === undefined)
      return { kind: 'pending', problem: 'the agent does not reach the cluster' };
    const homeless = key === undefined ? hostAddress.problem : undefined;
    return homeless === undefined ? notYetRegistered : { kind: 'refused', problem: homeless };
  }

  close(): void {
    this.#firstResults?.cancel();
  }

  #publish(): void {
    const { clock, hostAddress, node, table } = this.#options;
    const isAddressOpen = hostAddress.current === undefined && hostAddress.problem === undefined;
    if (isAddressOpen) return;
    if (this.#registrar === undefined) {
      if (table.allChecksHaveRun()) this.#reportAll(table.records());
      return;
    }
    if (this.#phase === 'awaits results') {
      // Checks start once the address of the host is known, and so does this wait.
      this.#firstResults ??= clock.after(firstResultsWaitMs, () => {
        this.#phase = 'complete';
        this.#publish();
      });
      if (!table.allChecksHaveRun()) return;
      this.#firstResults.cancel();
    }
    const changes = table.takeChanges();
    const report = {
      checks: table.nodeReports,
      problems: this.#allProblems(),
      details: this.#details,
      acls: this.#acls,
    };
    const own = hostAddress.current === undefined ? [] : [nodeRecord(node, hostAddress.current, report)];
    const ofNode = own.map(({ key, record }) => [key, record] as const);
    if (this.#phase === 'published') {
      this.#registrar.change(new Map([...changes, ...ofNode]));
      this.onRecords(new Map(changes));
    } else {
      const all = new Map([...table.records(), ...ofNode]);
      this.#registrar.setDesired(all);
      this.#reportAll(all);
    }
    this.#phase = 'published';
  }

  #reportAll(records: RecordChanges): void {
    this.onRecords(new Map([...this.#earlyKeys.map((key) => [key, undefined] as const), ...records]));
    this.#earlyKeys = [...records.keys()];
  }

  /** The record takes only the first. So denied services lead, and problems of files, which can be many, come last. */
  #allProblems(): readonly string[] {
    const { bySubject } = this.#options.problems;
    const lost = this.#options.table.rows().flatMap(({ api, id }) => (api && isRecovered(api.fields) ? id : []));
    return [
      ...(bySubject.get('rights') ?? []),
      ...[...bySubject].flatMap(([subject, problems]) => (subject === 'files' || subject === 'rights' ? [] : problems)),
      ...(lost.length === 0 ? [] : [`lost the definitions of ${lost.join(', ')}: register them again`]),
      ...(bySubject.get('files') ?? []),
    ];
  }
}
