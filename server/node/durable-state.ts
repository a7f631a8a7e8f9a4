// Opens a member's durable state: its write-ahead log and its state store. Creates them at the
// first start, and refuses to start if the two contradict each other. Nothing is repaired silently.

import type { Logger } from '../../common/log.ts';
import { StartError } from '../../common/runtime/role.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { knownMembers, standalone } from '../bootstrap/force-new-cluster.ts';
import type { PlannedMember } from '../bootstrap/planned-members.ts';
import { howToReplace } from '../cluster/replace-member.ts';
import { MemberRow, MembershipCommand, MembershipCommandKind } from '../commands/generated/commands.ts';
import { loadMeta, type MetaFacts } from '../mvcc/mvcc-loader.ts';
import type { KeyValueStore } from '../storage/key-value-store.ts';
import { memberRange } from '../storage/keys.ts';
import { decodeIdentity, encodeIdentity, type Identity } from '../storage/log-identity.ts';
import type { LogDisk } from '../storage/wal/log-disk.ts';
import type { LogEntry, LogPosition, StoredHardState } from '../storage/wal/log-entry.ts';
import { createLog, logExists, type OpenedLog, openLog } from '../storage/wal/open-log.ts';
import { appendDurably, type WriteAheadLog } from '../storage/wal/write-ahead-log.ts';
import { appliedPosition } from './state.ts';

/** The members, as determined at the first start. */
export interface FirstMembers {
  readonly identity: Identity;
  /** Lowest id first; the same on all founders. */
  readonly members: readonly PlannedMember[];
  /** False if the cluster already runs; then this member receives everything from the others. */
  readonly founding: boolean;
}

/** What a first start needs. */
export interface Bootstrap {
  readonly name: string;
  readonly clusterToken: string;
  /** Present if an existing log is to become that of a cluster of one; see force-new-cluster.ts. */
  readonly forceNewCluster?: Forcing | undefined;
  /**
   * Finds the members. Called only at the first start, and again if that was interrupted. Rejects
   * with UsageError or StartError.
   */
  readonly plan: () => Promise<FirstMembers>;
}

export interface Forcing {
  readonly wallMs: number;
  /** Rejects with a StartError if the other members must stay. */
  check(identity: Identity, members: readonly MemberRow[]): Promise<void>;
}

export interface DurableState {
  readonly identity: Identity;
  readonly log: WriteAheadLog;
  readonly hardState: StoredHardState;
  /** The last entry in the state store. */
  readonly applied: LogPosition;
  /** The entry before the first of `entries`. */
  readonly base: LogPosition;
  /**
   * From a little before `applied` (for followers that are slightly behind) to the end of the log.
   */
  readonly entries: readonly LogEntry[];
  readonly facts: MetaFacts;
  /**
   * The current store. If a crash had interrupted the switch to a snapshot, this is not the store
   * that was passed in.
   */
  readonly store: KeyValueStore;
  /** The members found at the first start; used until the state contains the member list. */
  readonly firstMembers: readonly PlannedMember[];
}

/**
 * A received snapshot that the log has recorded, but to which the data directory may not have
 * switched; see SnapshotExchange.
 */
export interface InterruptedStore {
  readonly store: KeyValueStore;
  /** Makes it the current store, durably. */
  commit(): Promise<void>;
}

interface DurableStateOptions {
  readonly disk: LogDisk;
  /** See LogOptions. */
  readonly segmentBytes?: number;
  readonly store: KeyValueStore;
  readonly bootstrap: Bootstrap;
  readonly logger: Logger;
  /** Number of applied entries to keep in memory. */
  readonly retainedEntries: number;
  readonly openInterruptedStore: () => Promise<InterruptedStore | null>;
}

/** Advice for the operator of a member that does not start because some of its data is missing. */
const wayOut =
  `restore the missing files (is --wal-dir correct?), or replace this member: ${howToReplace({})}; ` +
  'the only member of a cluster can be restored with "rollcall snapshot restore"';

/**
 * Takes ownership of `disk`, which is closed with the log or on failure. Throws StartError if log
 * and store do not match.
 */
export async function openDurableState(options: DurableStateOptions): Promise<DurableState> {
  try {
    return await openChecked(options);
  } catch (error) {
    await options.disk.close();
    throw error;
  }
}

async function openChecked(options: DurableStateOptions): Promise<DurableState> {
  const { disk, segmentBytes, bootstrap, logger } = options;
  let { store } = options;
  let facts = await loadMeta(store);
  const logOptions = { disk, ...(segmentBytes === undefined ? {} : { segmentBytes }) };
  const isFirstStart = !(await logExists(disk));
  const { index } = reachedBy(store, facts);
  if (isFirstStart && index > 0) {
    throw new StartError(
      `the state store holds entries up to ${index}, but ${disk.path} has no write-ahead log; ${wayOut}`,
    );
  }
  let first = isFirstStart ? await bootstrap.plan() : undefined;
  let opened = await (first === undefined
    ? openLog(logOptions)
    : createLog({ ...logOptions, metadata: encodeIdentity(first.identity) }));
  const identity = decodeIdentity(opened.metadata);
  if (opened.repaired !== undefined) {
    const { file, offset, bytesCut } = opened.repaired;
    logger.warn('removed a torn write from the end of the log', { file, offset, bytesCut, keptIn: `${file}.broken` });
  }
  if (opened.log.last.index === 0) {
    // The first start may have ended before anything was in the log, and the flags may have changed
    // since.
    first ??= await planAgain(identity, bootstrap, disk.path);
    if (first.founding) opened = { ...opened, ...(await appendFirstEntries(opened.log, first.members)) };
  }
  if (opened.snapshot !== null && appliedPosition(facts).index < opened.snapshot.index) {
    ({ store, facts } = await finishSwitch(options, opened.snapshot));
  }
  const applied = appliedPosition(facts);
  const reached = reachedBy(store, facts);
  refuseMismatch(opened, applied, disk.path);
  if (reached.index > applied.index) {
    refuseMismatch(opened, reached, disk.path);
    logger.info('replaying entries that the state store had not flushed', {
      from: applied.index + 1,
      to: reached.index,
    });
    // An entry that was applied is committed, although the log may not have recorded that yet.
    opened = {
      ...opened,
      hardState: { ...opened.hardState, commit: Math.max(opened.hardState.commit, reached.index) },
    };
  }
  if (bootstrap.forceNewCluster !== undefined && !isFirstStart) {
    opened = { ...opened, ...(await standAlone(opened, store, bootstrap.forceNewCluster)) };
    logger.warn('starting a new cluster with only this member', { member: identity.memberId.toString(16) });
  }
  return {
    identity,
    log: opened.log,
    hardState: opened.hardState,
    applied,
    ...retained(opened, applied, options.retainedEntries),
    facts,
    store,
    firstMembers: first?.members ?? [],
  };
}

/** The last entry that is known to have been applied, even if a crash has taken its rows. */
function reachedBy(store: KeyValueStore, facts: MetaFacts): LogPosition {
  const applied = appliedPosition(facts);
  return store.reached.index > applied.index ? store.reached : applied;
}

/**
 * The process ended after the log had recorded the snapshot, but before the pointer moved. The
 * received store is complete, so switch to it now.
 */
async function finishSwitch(
  { store, logger, openInterruptedStore }: DurableStateOptions,
  snapshot: LogPosition,
): Promise<{ store: KeyValueStore; facts: MetaFacts }> {
  const next = await openInterruptedStore();
  const facts = next === null ? undefined : await loadMeta(next.store);
  if (next === null || facts === undefined || appliedPosition(facts).index !== snapshot.index) {
    await next?.store.close();
    throw new StartError(`the log records a snapshot at entry ${snapshot.index}, but there is no store for it`);
  }
  logger.warn('completed the switch to a received snapshot, which a crash had interrupted', { index: snapshot.index });
  await next.commit();
  await store.close();
  return { store: next.store, facts };
}

/** The log, starting at most `count` entries before the applied one. */
function retained(
  { base, entries }: OpenedLog,
  applied: LogPosition,
  count: number,
): Pick<DurableState, 'base' | 'entries'> {
  const skipped = Math.max(0, applied.index - count - base.index);
  const last = entries[skipped - 1];
  return {
    base: last === undefined ? base : { index: last.index, term: last.term },
    entries: entries.slice(skipped),
  };
}

async function planAgain(identity: Identity, bootstrap: Bootstrap, logPath: string): Promise<FirstMembers> {
  const first = await bootstrap.plan();
  const { clusterId, memberId } = first.identity;
  if (clusterId === identity.clusterId && memberId === identity.memberId) return first;
  throw new StartError(
    `${logPath} was made for another initial cluster (member ${identity.memberId.toString(16)}, now ${memberId.toString(16)}), ` +
      'and that start was cut short: start with the same flags again, or remove the data directory',
  );
}

/**
 * The initial members are the first entries in every founder's log: identical everywhere, and
 * committed from the start.
 */
async function appendFirstEntries(
  log: WriteAheadLog,
  members: readonly PlannedMember[],
): Promise<Pick<OpenedLog, 'entries' | 'hardState'>> {
  const entries: LogEntry[] = members.map(({ id, name, peerUrls, isLearner }, i) => {
    const member = MemberRow.create({ id, name, peerUrls: [...peerUrls], isLearner });
    return {
      index: i + 1,
      term: 1,
      kind: 'membership',
      data: encode(MembershipCommand, { kind: MembershipCommandKind.ADD, member }),
    };
  });
  const hardState = { term: 1, vote: 0n, commit: entries.length };
  await appendDurably(log, { entries, hardState });
  return { entries, hardState };
}

async function standAlone(
  { log, entries, hardState, metadata }: OpenedLog,
  store: KeyValueStore,
  { check, wallMs }: Forcing,
): Promise<Pick<OpenedLog, 'entries' | 'hardState'>> {
  const stored: MemberRow[] = [];
  for await (const rows of store.scan({ ...memberRange })) {
    for (const row of rows) stored.push(decode(MemberRow, row.value));
  }
  const [identity, known] = [decodeIdentity(metadata), knownMembers(stored, entries)];
  const fork = standalone(identity.memberId, known, { hardState, lastIndex: log.last.index, wallMs });
  await check(identity, known);
  await appendDurably(log, fork);
  return { entries: [...entries, ...fork.entries], hardState: fork.hardState };
}

/**
 * The store may lag behind the log, which is then replayed, but never the reverse, and both must
 * have the same history.
 */
function refuseMismatch({ log, base, entries }: OpenedLog, applied: LogPosition, logPath: string): void {
  if (applied.index > log.last.index) {
    throw new StartError(
      `the state store is ahead of its log: it holds entries up to ${applied.index}, ${logPath} ends at ${log.last.index}; ` +
        `refusing to start, as acknowledged writes may be missing from the log; ${wayOut}`,
    );
  }
  if (applied.index < base.index) {
    throw new StartError(
      `${logPath} begins at entry ${base.index + 1}, but the state store holds entries up to ${applied.index} only; ` +
        `refusing to start, as the entries between are missing; ${wayOut}`,
    );
  }
  const { term } = applied.index === base.index ? base : entries[applied.index - base.index - 1]!;
  if (term !== applied.term) {
    throw new StartError(
      `entry ${applied.index} is of term ${applied.term} in the state store, but of term ${term} in ${logPath}; ` +
        `refusing to start, as the two belong to different histories; ${wayOut}`,
    );
  }
}
