// A core node without its sockets. It combines log, state and consensus on top of an injected disk,
// store, clock and source of randomness, and provides a Service. main.ts adds the network; the
// simulator runs many nodes in one process.

import { RoleOver } from '../../common/runtime/role.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { AcceptToken } from '../apply/auth-apply.ts';
import type { AuthStore } from '../auth/auth-store.ts';
import { SignedTokens } from '../auth/signed-tokens.ts';
import { SimpleTokens } from '../auth/simple-tokens.ts';
import type { LeaseClock } from '../lease/lease-clock.ts';
import { Compactor } from '../mvcc/compactor.ts';
import type { PeerMessage } from '../peer/peer-message.ts';
import type { SnapshotHeader } from '../peer/snapshot-codec.ts';
import type { SnapshotSink } from '../peer/snapshot-stream.ts';
import type { Raft } from '../raft/raft.ts';
import type { Replica } from '../replica/replica.ts';
import { memberWatches } from '../service/client-limits.ts';
import type { KeyValueStore } from '../storage/key-value-store.ts';
import type { Identity } from '../storage/log-identity.ts';
import { WatchHub } from '../watch/watch-hub.ts';
import { type CoreNodeOptions, defaultBudgets } from './core-node-options.ts';
import { openDurableState } from './durable-state.ts';
import { statusAnswer } from './member-status.ts';
import { type NodeService, nodeService } from './node-service.ts';
import { type OpenReplicaOptions, openReplica } from './open-replica.ts';
import { State } from './state.ts';

/** How often the node checks leases and publishes its own attributes. */
const houseworkEveryMs = 200;
/** Size limit for the changes kept for watchers that are slightly behind. */
const recentBytesMax = 12 * 1024 * 1024;
/** Each takes about two KiB. */
const watchersMax = memberWatches.max + memberWatches.reserve;
const removedMessage =
  'this member has been permanently removed from the cluster: its data directory is no longer needed';

export interface CoreNode extends Omit<NodeService, 'stop'>, Pick<State, 'store' | 'lessor' | 'membership' | 'alarms'> {
  readonly identity: Identity;
  /** Whether clients must authenticate, as far as this member knows. */
  readonly hasUsers: boolean;
  /** Calls `listener` after every change of `hasUsers`, and of users and roles. */
  onUsersChange(listener: () => void): void;
  readonly users: Pick<AuthStore, 'find' | 'rangesOf' | 'roleNames' | 'userNames'>;
  readonly raft: Raft;
  readonly replica: Replica;
  readonly watches: WatchHub;
  readonly compactor: Compactor;
  readonly leaseClock: LeaseClock;
  /** Resolves with the reason when the node cannot continue. */
  readonly failed: Promise<Error>;
  /**
   * Resolves once this member takes part in its cluster, under its name and with its client URLs.
   */
  readonly joined: Promise<void>;
  /**
   * Peer URLs of the members; until the state contains the member list, those found at the first
   * start.
   */
  readonly peerUrls: ReadonlyMap<bigint, readonly string[]>;
  /** The current store; installing a snapshot replaces it. */
  readonly backing: KeyValueStore;
  /** Input of a client has waited this long for its turn. */
  inputWaited(waitedMs: number): void;
  /** Handles a message from another member. */
  receive(from: bigint, message: PeerMessage): void;
  /** The other members have removed this one for good, so the node ends. */
  removed(): void;
  /** Prepares to receive a snapshot. */
  openSnapshot(header: SnapshotHeader): Promise<SnapshotSink>;
  /** Transfers leadership to another member, so that a planned stop costs no election. */
  handOver(): Promise<void>;
  /**
   * Lets commands and reads in progress finish. Calls `refuseCalls` when clients had time to learn
   * that the ports are closed.
   */
  settle(refuseCalls: () => void): Promise<void>;
  /**
   * Ends calls in progress, writes and flushes what is applied, and closes the log. The store's
   * owner closes the store.
   */
  stop(): Promise<void>;
}

/**
 * Opens the member's state (creating it at the first start), replays its log and starts consensus.
 * Resolves only after the replay, so that no client sees the older state of the store.
 */
export async function openCoreNode(options: CoreNodeOptions): Promise<CoreNode> {
  const { logDisk, store, bootstrap, log, clock, leaseCheckpointMs, openInterruptedStore } = options;
  const budgets = { ...defaultBudgets, ...options.budgets };
  const { segmentBytes, retainedEntries } = budgets;
  const durable = await openDurableState({
    disk: logDisk,
    segmentBytes,
    store,
    bootstrap,
    logger: log,
    retainedEntries,
    openInterruptedStore,
  });
  const failure = new FirstFailure();
  let node: CoreNode;
  try {
    const stateOptions = { ...budgets, clock, leaseCheckpointMs, onFailure: failure.report };
    const state = await State.load(durable.store, stateOptions, durable.facts);
    node = startNode({ options, budgets, durable, state, stateOptions, failure });
  } catch (error) {
    await durable.log.close();
    throw error;
  }
  const error = await Promise.race([node.replica.start(), failure.first]);
  if (error === undefined) return node;
  await node.stop();
  throw error;
}

interface LoadedNode extends Pick<OpenReplicaOptions, 'options' | 'budgets' | 'durable' | 'state' | 'stateOptions'> {
  readonly failure: FirstFailure;
}

/** Wires the parts together. */
function startNode({ options, budgets, durable, state, stateOptions, failure }: LoadedNode): CoreNode {
  const { clock, log } = options;
  // The functions below must not refer to `durable`: its entries hold the log's segments in memory.
  const { identity, firstMembers, log: writeAheadLog } = durable;
  const { store, lessor, membership, alarms, rows } = state;
  const onFailure = failure.report;
  const compactor = new Compactor(store, clock, state.scrubbedRevision);
  const watches = new WatchHub({
    store,
    clock,
    random: options.random,
    progressIntervalMs: options.progressNotifyMs,
    recent: { eventsMax: budgets.recentEventsMax, bytesMax: recentBytesMax },
    watchersMax,
    manyEvents: budgets.manyKeys,
    fragmentBytes: options.requestBytesMax,
    onFailure,
  });
  const simpleTokens = new SimpleTokens({
    store: state.auth,
    ttlMs: options.authTokenTtlMs,
    clock,
    random: options.random,
    linearize: () => replica.linearize(),
  });
  const acceptToken: AcceptToken = (command) => simpleTokens.accept(command);
  const opened = openReplica({
    options,
    budgets,
    durable,
    state,
    stateOptions,
    watches,
    compactor,
    acceptToken,
    answerStatus: () => statusAnswer(calls.service),
    onFailure,
  });
  const { raft, replica, snapshots, duties, publisher } = opened;
  const { signingKeys } = options;
  const tokens =
    signingKeys === undefined ? simpleTokens : new SignedTokens(signingKeys, clock, () => state.auth.revision);
  const calls = nodeService({ identity, options, state, raft, replica, compactor, watches, tokens });
  const unlistTokens = options.limitList?.add(simpleTokens);
  const timer = clock.every(houseworkEveryMs, () => {
    duties.work();
    publisher.work();
    simpleTokens.sweep();
  });

  const shutDown = async (): Promise<void> => {
    failure.ignoreFurther();
    timer.cancel();
    unlistTokens?.();
    duties.stop();
    compactor.stop();
    watches.stop(apiError('stopped'));
    await Promise.all([calls.stop(), replica.stop()]);
    await snapshots.stop();
    await rows.flush().catch((error: Error) => {
      // Nothing is lost: what is missing in the store is in the log and is replayed at the next
      // start.
      log.error('could not flush the state store', { error: error.message });
    });
    await writeAheadLog.close();
    await options.passwords.close();
  };
  let stopping: Promise<void> | undefined;

  // Continue a compaction that was interrupted by a crash.
  compactor.scrub().catch(onFailure);
  return {
    ...calls,
    identity,
    get hasUsers() {
      return state.auth.enabled;
    },
    onUsersChange: (listener) => state.auth.onChange(listener),
    users: state.auth,
    store,
    lessor,
    membership,
    alarms,
    raft,
    replica,
    watches,
    compactor,
    leaseClock: duties.leaseClock,
    failed: failure.first,
    joined: publisher.joined,
    get peerUrls() {
      const known = membership.members.length > 0 ? membership.members : firstMembers;
      return new Map(known.map((member) => [member.id, member.peerUrls]));
    },
    get backing() {
      return rows.store;
    },
    inputWaited: (waitedMs) => duties.inputWaited(waitedMs),
    receive: (from, message) => replica.receive(from, message),
    removed: () => {
      replica.removed();
      failure.report(new RoleOver(removedMessage));
    },
    openSnapshot: (header) => snapshots.open(header),
    handOver: () => replica.handOver(),
    settle: (refuseCalls) => replica.settle(refuseCalls),
    stop: () => {
      stopping ??= shutDown();
      return stopping;
    },
  };
}

/**
 * The reason why a node cannot continue: the first of possibly many errors. Those that stopping itself causes do not
 * count.
 */
class FirstFailure {
  readonly first: Promise<Error>;
  #resolve!: (error: Error) => void;
  #isIgnoring = false;

  constructor() {
    this.first = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  /** A function, so that it can be passed on. */
  readonly report = (error: Error): void => {
    if (!this.#isIgnoring) this.#resolve(error);
  };

  /** The node is stopping. */
  ignoreFurther(): void {
    this.#isIgnoring = true;
  }
}
