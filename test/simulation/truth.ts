// The one possible history: the committed entries as returned by the first member that has them.
// Every other member must return the same entries. They are executed on the simple model of the
// API, and what clients and watchers saw is compared with it: the order of the log is the order in
// which everything must appear to have happened.

import { crc32 } from 'node:zlib';
import {
  AlarmRequestAlarmAction,
  AlarmType,
  type KeyValue,
  type PutRequest,
  type TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import { decode } from '../../common/wire/protobuf/codec.ts';
import {
  type AlarmCommand,
  type Command,
  CommandBatch,
  MembershipCommand,
  MembershipCommandKind,
} from '../../server/commands/generated/commands.ts';
import type { Entry } from '../../server/raft/entry.ts';
import { KvModel, Refusal } from '../server/model/kv-model.ts';
import { summary } from './invariants.ts';
import { demand } from './journal.ts';
import { UserModel, type Window } from './user-model.ts';

/** The result of a command. `response` is only set if it is worth comparing. */
export type Outcome = { readonly response: object | undefined } | { readonly refused: string };

export interface TrueCommand {
  /** Position in the order of all commands, starting at 1. */
  readonly position: number;
  readonly kind: string;
  readonly request: object;
  readonly outcome: Outcome;
  /** The current revision after the command. */
  readonly revision: number;
  /** When the first member knew that it was committed, in world time. */
  readonly atMs: number;
}

export interface TrueEvent {
  readonly revision: number;
  readonly key: string;
  /** Undefined if the key was deleted. */
  readonly kv: KeyValue | undefined;
  readonly previous: KeyValue | undefined;
}

/** When a lease ended, and why. */
export interface LeaseEnd {
  readonly atMs: number;
  readonly expired: boolean;
}

export class Truth {
  readonly model = new KvModel();
  readonly users = new UserModel();
  /** Number of commands that were refused for lack of permission when they were applied. */
  refusals = 0;
  readonly commands: TrueCommand[] = [];
  readonly leaseEnds = new Map<bigint, LeaseEnd>();
  /** The remaining time of each lease at its last checkpoint, in seconds. */
  private readonly remainders = new Map<bigint, number>();
  readonly voters = new Set<bigint>();
  readonly learners = new Set<bigint>();
  readonly removed = new Set<bigint>();
  readonly peerUrls = new Map<bigint, string>();
  /** Members whose NOSPACE alarm is raised. */
  readonly full = new Set<bigint>();
  /** Those among them whose alarm makes apply refuse writes. */
  private readonly stopping = new Set<bigint>();
  alarms = 0;
  memberChanges = 0;
  expiries = 0;
  checkpoints = 0;
  private readonly nowMs: () => number;
  private readonly onLeaseEnd: (id: bigint, end: LeaseEnd) => void;
  /** Term, kind and content of each entry; index 1 is at position 0. */
  private readonly entries: string[] = [];
  private readonly summaries: string[] = [];
  private readonly byMark = new Map<string, TrueCommand>();
  private readonly byRevision = new Map<number, TrueCommand>();
  private readonly events: TrueEvent[][] = [];

  constructor(nowMs: () => number, onLeaseEnd: (id: bigint, end: LeaseEnd) => void) {
    this.nowMs = nowMs;
    this.onLeaseEnd = onLeaseEnd;
  }

  get lastIndex(): number {
    return this.entries.length;
  }

  get revision(): number {
    return this.model.revision;
  }

  /** A member returns a committed entry. */
  committed(member: string, entry: Entry): void {
    const { index, term, kind, data } = entry;
    const content = `${term} ${kind} ${data.length} ${crc32(data)}`;
    const known = this.entries[index - 1];
    if (known !== undefined) {
      demand(
        known === content,
        () => `${member} applies "${content}" at ${index}, another member has "${known}" there`,
      );
      return;
    }
    demand(
      index === this.entries.length + 1,
      () => `${member} commits entry ${index}, the last known was ${this.entries.length}`,
    );
    this.entries.push(content);
    if (kind === 'membership') this.changeMembers(data);
    else if (data.length > 0) for (const command of decode(CommandBatch, data).commands) this.carryOut(command, term);
    const { model, voters, learners } = this;
    const { revision, compactRevision, leases } = model;
    const remaining = [...leases.keys()].map((id) => this.remainders.get(id) ?? 0);
    this.summaries.push(
      summary({
        revision,
        compactRevision,
        leases: remaining,
        voters,
        learners,
        full: this.full,
        hasUsers: this.users.enabled,
      }),
    );
  }

  /** See `summary`; undefined before the first entry. */
  summaryAt(index: number): string | undefined {
    return this.summaries[index - 1];
  }

  private carryOut(command: Command, term: number): void {
    demand(
      command.alarm?.alarm !== AlarmType.CORRUPT,
      () => `the members are said to differ: ${command.alarm!.memberId}`,
    );
    const done = this.execute(command, term);
    const position = this.commands.length + 1;
    const revision = this.revision;
    const made: TrueCommand = { position, ...done, revision, atMs: this.nowMs() };
    this.commands.push(made);
    const mark = markOf(done.request);
    if (mark !== undefined) {
      const other = this.byMark.get(mark);
      demand(other === undefined, () => `the command with "${mark}" took effect twice`);
      this.byMark.set(mark, made);
    }
    for (let changed = this.events.length + 2; changed <= revision; changed++) {
      this.events.push(differences(this.model, changed));
      this.byRevision.set(changed, made);
    }
  }

  private execute(command: Command, term: number): Pick<TrueCommand, 'kind' | 'request' | 'outcome'> {
    const { put, deleteRange, txn, compact, leaseGrant, leaseRevoke, leaseCheckpoint } = command;
    const { model, users } = this;
    const refusal = users.refusal(command, (id) => model.leaseKeys(id));
    if (refusal !== undefined) {
      this.refusals++;
      // Without its request: the member that took the call may propose it again.
      return { kind: 'refused', request: {}, outcome: { refused: refusal } };
    }
    const run = (
      kind: string,
      request: object,
      work: () => object | undefined,
    ): Pick<TrueCommand, 'kind' | 'request' | 'outcome'> => {
      try {
        return { kind, request, outcome: { response: work() } };
      } catch (error) {
        if (!(error instanceof Refusal)) throw error;
        return { kind, request, outcome: { refused: error.message } };
      }
    };
    const needsSpace =
      <T>(work: () => T) =>
      () => {
        if (this.stopping.size > 0) throw new Refusal('noSpace');
        return work();
      };
    if (put !== undefined) {
      return run(
        'put',
        put,
        needsSpace(() => model.put(put)),
      );
    }
    if (deleteRange !== undefined) return run('deleteRange', deleteRange, () => model.deleteRange(deleteRange));
    if (txn !== undefined) {
      const puts = [...txn.success, ...txn.failure].some(({ requestPut }) => requestPut !== undefined);
      const work = () => model.txn(txn);
      return run('txn', txn, puts ? needsSpace(work) : work);
    }
    if (compact !== undefined) return run('compact', compact, () => void model.compact(compact.revision));
    if (leaseGrant !== undefined)
      return run(
        'leaseGrant',
        leaseGrant,
        needsSpace(() => void model.grant(leaseGrant.id, leaseGrant.ttl)),
      );
    if (leaseRevoke !== undefined) {
      return run('leaseRevoke', leaseRevoke, () => {
        // Decided by a leader of another term, so it has no effect.
        const { id, expiryTerm } = leaseRevoke;
        if (expiryTerm !== 0 && expiryTerm !== term) throw new Refusal('leaderChanged');
        model.revoke(id);
        this.remainders.delete(id);
        const end = { atMs: this.nowMs(), expired: expiryTerm !== 0 };
        if (end.expired) this.expiries++;
        this.leaseEnds.set(id, end);
        this.onLeaseEnd(id, end);
        return undefined;
      });
    }
    if (leaseCheckpoint !== undefined) {
      return run('leaseCheckpoint', leaseCheckpoint, () => {
        if (leaseCheckpoint.term !== term) throw new Refusal('leaderChanged');
        this.checkpoints += leaseCheckpoint.leases.length;
        for (const { id, remaining } of leaseCheckpoint.leases) this.remainders.set(id, remaining);
        return undefined;
      });
    }
    const { auth } = command;
    if (auth !== undefined) return run('auth', {}, () => void users.carryOut(auth, this.commands.length + 1));
    if (command.alarm !== undefined) this.setAlarm(command.alarm);
    return { kind: 'other', request: command, outcome: { response: undefined } };
  }

  private setAlarm({ action, fullAtBytes, memberId }: AlarmCommand): void {
    if (!this.voters.has(memberId) && !this.learners.has(memberId)) return;
    const stops = action === AlarmRequestAlarmAction.ACTIVATE;
    const isFull = stops || fullAtBytes > 0;
    if (isFull && !this.full.has(memberId)) this.alarms++;
    this.full[isFull ? 'add' : 'delete'](memberId);
    this.stopping[stops ? 'add' : 'delete'](memberId);
  }

  private changeMembers(data: Buffer): void {
    const { kind, member } = decode(MembershipCommand, data);
    const { id, isLearner, peerUrls } = member!;
    const isMember = this.voters.has(id) || this.learners.has(id);
    if (kind === MembershipCommandKind.ADD) {
      const urlTaken = [...this.peerUrls.values()].includes(peerUrls[0]!);
      if (isMember || this.removed.has(id) || urlTaken) return;
      (isLearner ? this.learners : this.voters).add(id);
      this.peerUrls.set(id, peerUrls[0]!);
    } else if (kind === MembershipCommandKind.REMOVE && isMember) {
      if (this.voters.size === 1 && this.voters.has(id)) return;
      this.voters.delete(id);
      this.learners.delete(id);
      this.peerUrls.delete(id);
      this.removed.add(id);
      this.full.delete(id);
      this.stopping.delete(id);
    } else if (kind === MembershipCommandKind.PROMOTE && this.learners.delete(id)) this.voters.add(id);
    else return;
    this.memberChanges++;
  }

  // ---- questions

  /** The command with a client's unique value, once it is committed. */
  withMark(mark: string): TrueCommand | undefined {
    return this.byMark.get(mark);
  }

  /** The command that created the revision. */
  at(revision: number): TrueCommand | undefined {
    return this.byRevision.get(revision);
  }

  get position(): number {
    return this.commands.length;
  }

  /** The positions between which the revision was the current one. */
  positionsAt(revision: number): Window {
    const next = this.at(revision + 1);
    return { from: this.at(revision)?.position ?? 0, to: (next?.position ?? Number.POSITIVE_INFINITY) - 1 };
  }

  /** The changes with after < revision <= to, by revision and key, restricted to `isWatched`. */
  eventsBetween(after: number, to: number, isWatched: (key: string) => boolean): TrueEvent[] {
    const found: TrueEvent[] = [];
    for (let revision = Math.max(2, after + 1); revision <= to; revision++) {
      for (const event of this.events[revision - 2] ?? []) if (isWatched(event.key)) found.push(event);
    }
    return found;
  }

  /**
   * The result of a range request at a revision, for keys from `start` up to, but not including,
   * `end`; null means one key.
   */
  stateAt(revision: number, start: string, end: string | null): KeyValue[] {
    const state = this.model.states[revision]!;
    const keys = [...state.keys()].filter((key) => (end === null ? key === start : key >= start && key < end));
    return keys.sort().map((key) => state.get(key)!);
  }
}

/** The unique value that identifies a client's command. */
function markOf(request: object): string | undefined {
  if ('value' in request) return (request as PutRequest).value.toString();
  if (!('success' in request)) return undefined;
  const { success, failure } = request as TxnRequest;
  return [...success, ...failure].find((op) => op.requestPut !== undefined)?.requestPut?.value.toString();
}

function differences({ states }: KvModel, revision: number): TrueEvent[] {
  const before = states[revision - 1]!;
  const after = states[revision]!;
  const keys = new Set([...before.keys(), ...after.keys()]);
  const events: TrueEvent[] = [];
  for (const key of [...keys].sort()) {
    const previous = before.get(key);
    const kv = after.get(key);
    if (previous !== kv) events.push({ revision, key, kv, previous });
  }
  return events;
}
