// What one process tells operators about itself in its record for drains: how far it has followed the
// registry, what its roles still have open, and its problems. presence/reader-presence.ts decides
// when that is written. An agent shows problems and ACLs in the record of its node instead.

import type { Timer } from '../common/runtime/clock.ts';
import type { RegistryValues } from './catalog/registry-options.ts';
import type { Datacenter } from './follow/datacenter.ts';
import type { Datacenters } from './follow/datacenters.ts';
import { ReaderPresence, type ReaderPresenceOptions } from './presence/reader-presence.ts';
import type { AclReport } from './records/nodes/acl-report.ts';
import { limitProblems, ProblemList } from './records/nodes/problem-list.ts';
import type { OutlierReport } from './records/reports/proxy-reports.ts';
import { type DnsLack, type OpenTraffic, openField, type ReaderState } from './records/reports/reader-record.ts';
import { readWellKnown } from './usage/well-known.ts';

/** Limits change with every request, so they are looked at instead of followed. */
const limitsEveryMs = 5_000;

export interface StatusReportOptions extends Omit<ReaderPresenceOptions, 'state'> {
  readonly home: Datacenter;
  readonly datacenters: Datacenters;
  readonly values: Pick<RegistryValues, 'dataDir' | 'follow'>;
  /** The direct clients of all roles. They count from the first record on, whichever role begins that. */
  readonly direct?: Answering;
}

/** What a role adds to the record for drains. */
export interface Answering {
  /** How long its clients may go on using an answer. */
  readonly ttlSeconds?: number;
  readonly openTraffic?: () => readonly OpenTraffic[];
  readonly complaints?: () => readonly OutlierReport[];
  /** Whether the next process takes over its open traffic, so that drains must go on waiting. */
  readonly isHandingOver?: () => boolean;
}

export class StatusReport {
  readonly problems: ProblemList;
  readonly #options: StatusReportOptions;
  readonly #presence: ReaderPresence;
  readonly #answering: Answering[];
  #isAnswering = false;
  readonly #limitsTimer: Timer | undefined;
  /** The versions that `#presence` has been told. */
  #toldPosition: Readonly<Record<'followed' | 'marks', readonly number[]>> = { followed: [0], marks: [0] };
  #hasAgent = false;
  #dnsLack: DnsLack | undefined;
  #acls: AclReport | undefined;

  constructor(options: StatusReportOptions) {
    this.#options = options;
    this.#answering = options.direct === undefined ? [] : [options.direct];
    this.#presence = new ReaderPresence({ ...options, state: () => this.#readerState() });
    this.problems = new ProblemList(options.tasks);
    this.problems.onChange(() => this.#hasAgent || this.#presence.changed());
    const { clock, limitList } = options;
    this.#limitsTimer =
      limitList && clock.every(limitsEveryMs, () => this.problems.set('limits', limitProblems(limitList)));
  }

  /** Adds a role whose clients a drain must wait for. A process without one has no record. */
  add(role: Answering): void {
    this.#answering.push(role);
    if (this.#isAnswering) this.#presence.changed();
    else this.#presence.start();
    this.#isAnswering = true;
    if (this.#options.values.follow === 'used') this.#presence.adds();
  }

  /** See `ReaderPresence.inherit`. */
  inheritRecord(key: string): () => void {
    return this.#presence.inherit(key);
  }

  /** The key of the record for drains. */
  get readerKey(): string | undefined {
    return this.#presence.key;
  }

  /** A role's `complaints` have changed. */
  complain(): void {
    this.#presence.report();
  }

  /** See `readWellKnown`. */
  readWellKnown(): Promise<(complaint: OutlierReport) => boolean> {
    return readWellKnown(this.#options.service, this.#options.prefix);
  }

  /** Says why the DNS responder cannot answer, or with undefined that it can. */
  setDnsLack(lack: DnsLack | undefined): void {
    if (lack === this.#dnsLack) return;
    this.#dnsLack = lack;
    this.#presence.changed();
  }

  /** Says which ACLs this process enforces. */
  setAcls(report: AclReport): void {
    this.#acls = report;
    if (!this.#hasAgent) this.#presence.changed();
  }

  /** Leaves problems and ACLs to the agent of this process. See `ReaderPresence.offerLease`. */
  offerLease(ttlMs: number): ((leaseId: bigint | undefined) => void) | undefined {
    this.#hasAgent = true;
    return this.#presence.offerLease(ttlMs);
  }

  /** The catalog has changed. Many readers see a mark at the same time, but not a change of what this process follows. */
  confirmDrains(): void {
    const { datacenters, home } = this.#options;
    const all = [home, ...datacenters.remotes.values()];
    const told = this.#toldPosition;
    const marks = all.map(({ catalog }) => catalog.drains.version);
    const followed = all.map(({ positionVersion }, i) => positionVersion - marks[i]!);
    this.#toldPosition = { followed, marks };
    if (followed.join() !== told.followed.join()) {
      const rest = (position: typeof told): string => `${position.followed.slice(1)} ${position.marks}`;
      const isAddition = !home.coverage.isWhole && rest(this.#toldPosition) === rest(told);
      if (isAddition) this.#presence.adds();
      else this.#presence.changed();
      return;
    }
    const spreads = all.filter((_, i) => marks[i] !== told.marks[i]).map(({ catalog }) => catalog.drains.spreadMs);
    if (spreads.length > 0) this.#presence.marked(Math.min(...spreads));
  }

  close(): Promise<void> {
    this.#limitsTimer?.cancel();
    return this.#presence.close({ keepsRecord: this.#answering.some((role) => role.isHandingOver?.()) });
  }

  #readerState(): ReaderState {
    const { datacenters, home, values } = this.#options;
    const problems = this.#hasAgent ? [] : [...this.problems.bySubject.values()].flat();
    const open = this.#answering.flatMap((role) => role.openTraffic?.() ?? []);
    const openIn = (name: string | undefined) => openField(open.filter(({ datacenter }) => datacenter === name));
    const complaints = this.#answering.flatMap((role) => role.complaints?.() ?? []);
    return {
      ...home.position,
      knowsRules: true,
      knowsAliases: true,
      ...(problems.length > 0 && { problems }),
      ...(complaints.length > 0 && { complaints }),
      ...openIn(undefined),
      ...(this.#dnsLack && { [this.#dnsLack]: true }),
      ...(this.#acls && !this.#hasAgent && { acls: this.#acls }),
      ttlSeconds: Math.max(0, ...this.#answering.map(({ ttlSeconds = 0 }) => ttlSeconds)),
      remotes: Array.from(datacenters.links, ([name, { clusterId, datacenter }]) => ({
        clusterId,
        ...datacenter.position,
        ...openIn(name),
      })),
      ...(values.dataDir === '' && { lacksDataDir: true }),
    };
  }
}
