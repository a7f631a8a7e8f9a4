// Derives the properties of a world from a seed. Each world has its own selection of faults and
// intensities (swarm testing: Groce et al., ISSTA 2012): a world without partitions finds bugs that
// a world full of them hides.

import { type Random, seededRandom } from '../../common/runtime/random.ts';
import type { NodeBudgets } from '../../server/node/core-node-options.ts';

export interface NetworkOptions {
  readonly delayMsMin: number;
  readonly delayMsMax: number;
  readonly lossRate: number;
  readonly duplicateRate: number;
  /** The share of messages that are very late. */
  readonly straggleRate: number;
}

export interface FaultOptions {
  readonly partitions: boolean;
  readonly pauses: boolean;
  readonly powerLosses: boolean;
  readonly kills: boolean;
  /** Whether members are stopped cleanly and restarted. */
  readonly restarts: boolean;
  /** Whether members crash in the middle of a disk operation. */
  readonly tornWrites: boolean;
  readonly slowDisks: boolean;
  readonly slowStores: boolean;
  readonly failingDisks: boolean;
  readonly wallJumps: boolean;
  readonly transfers: boolean;
  readonly memberChanges: boolean;
  /** Clocks run fast or slow by up to this share. */
  readonly drift: number;
  /** Mean time between two faults. */
  readonly everyMs: number;
  /** Mean duration of a fault. */
  readonly lastsMs: number;
}

export type CallKind =
  'put' | 'delete' | 'read' | 'readSerializable' | 'txn' | 'compact' | 'grant' | 'keepAlive' | 'revoke';

const usualCalls: Readonly<Record<CallKind, number>> = {
  put: 30,
  delete: 8,
  read: 20,
  readSerializable: 8,
  txn: 14,
  compact: 2,
  grant: 4,
  keepAlive: 11,
  revoke: 2,
};

export interface WorldOptions {
  readonly members: number;
  readonly clients: number;
  readonly keys: number;
  /** Mean pause of a client between two calls. */
  readonly thinkMs: number;
  readonly watchers: number;
  /** Whether every second client and watcher uses a proxy instead of the members. */
  readonly proxied: boolean;
  /** Whether there are users, whose permissions change all the time. */
  readonly secured: boolean;
  /** How many clients keep hundreds of transactions in flight. */
  readonly greedyClients: number;
  /** How many hosts watch, and all return at once when the leader is lost. */
  readonly crowd: number;
  /** What a turn of a member's event loop costs. With 0, nothing can come between two turns. */
  readonly turnMs: number;
  /** How often clients make each kind of call, relative to the others. */
  readonly calls: Readonly<Record<CallKind, number>>;
  readonly network: NetworkOptions;
  readonly faults: FaultOptions;
  readonly budgets: NodeBudgets;
  readonly progressNotifyMs: number;
  readonly leaseCheckpointMs: number;
  readonly corruptCheckMs: number;
  /** Quota of each member; undefined means none. */
  readonly quotaBytes: number | undefined;
  /** The history that automatic compaction keeps; 0 turns it off. */
  readonly autoCompactionMs: number;
  readonly compactsEarly?: boolean;
  readonly strictReconfigCheck: boolean;
}

/** If a small history can fill the quota, there must also be something that frees space. */
const spaces: readonly Pick<WorldOptions, 'quotaBytes' | 'autoCompactionMs'>[] = [
  { quotaBytes: undefined, autoCompactionMs: 0 },
  { quotaBytes: undefined, autoCompactionMs: 1_500 },
  { quotaBytes: 1_000, autoCompactionMs: 1_500 },
];

function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)]!;
}

/** `overrides` fixes some properties, for tests that need a certain kind of world. */
export function worldOf(seed: number, overrides: WorldOverrides = {}): WorldOptions {
  const random = seededRandom(seed);
  const maybe = (): boolean => random.below(2) === 0;
  const often = (): boolean => random.below(4) !== 0;
  const network: NetworkOptions = {
    delayMsMin: pick(random, [0.2, 1, 5]),
    delayMsMax: pick(random, [2, 10, 40]),
    lossRate: pick(random, [0, 0, 0.01, 0.05, 0.15]),
    duplicateRate: pick(random, [0, 0, 0.02, 0.1]),
    straggleRate: pick(random, [0, 0, 0.01, 0.05]),
  };
  const faults: FaultOptions = {
    partitions: often(),
    pauses: maybe(),
    powerLosses: often(),
    kills: maybe(),
    restarts: maybe(),
    tornWrites: maybe(),
    slowDisks: maybe(),
    slowStores: maybe(),
    failingDisks: random.below(4) === 0,
    wallJumps: maybe(),
    transfers: maybe(),
    memberChanges: maybe(),
    drift: pick(random, [0, 0, 0.001, 0.02]),
    everyMs: pick(random, [400, 1_500, 4_000]),
    lastsMs: pick(random, [300, 1_500, 5_000]),
  };
  const drawn: Omit<NodeBudgets, 'indexPageBytes' | 'manyKeys' | 'sliceMs'> = {
    valueCacheBytesMax: pick(random, [0, 60, 1_000_000]),
    gatherMs: pick(random, [0, 100]),
    unwrittenBytesMax: pick(random, [200, 2_000, 1_000_000]),
    releaseBytes: pick(random, [300, 3_000, 1_000_000]),
    segmentBytes: pick(random, [2_048, 16_384]),
    retainedEntries: pick(random, [2, 10, 5_000]),
    recentEventsMax: pick(random, [0, 3, 4_096]),
  };
  // Not random, so that seeds from before there were pages still produce the same worlds.
  const takesTurns = drawn.recentEventsMax === 3 && drawn.gatherMs === 0;
  const budgets: NodeBudgets = {
    ...drawn,
    indexPageBytes: drawn.segmentBytes === 2_048 ? 40 : 65_536,
    manyKeys: takesTurns ? 1 : 2_000,
    sliceMs: takesTurns ? 0 : 10,
  };
  const calls = { ...usualCalls };
  for (const kind of Object.keys(calls) as CallKind[]) calls[kind] *= pick(random, [0.2, 1, 1, 3]);
  return {
    calls,
    members: pick(random, [1, 3, 3, 3, 3, 5]),
    clients: 2 + random.below(4),
    keys: pick(random, [2, 6]),
    thinkMs: pick(random, [5, 30, 150]),
    watchers: random.below(4),
    proxied: false,
    secured: false,
    greedyClients: 0,
    crowd: 0,
    turnMs: takesTurns ? 0.5 : 0,
    progressNotifyMs: pick(random, [700, 600_000]),
    strictReconfigCheck: maybe(),
    leaseCheckpointMs: pick(random, [300, 1_500, 300_000]),
    corruptCheckMs: pick(random, [0, 2_000]),
    ...pick(random, spaces),
    ...overrides,
    network: { ...network, ...overrides.network },
    faults: { ...faults, ...overrides.faults },
    budgets: { ...budgets, ...overrides.budgets },
  };
}

export type WorldOverrides = Partial<Omit<WorldOptions, 'network' | 'faults' | 'budgets'>> & {
  readonly network?: Partial<NetworkOptions>;
  readonly faults?: Partial<FaultOptions>;
  readonly budgets?: Partial<NodeBudgets>;
};

export const noFaults: FaultOptions = {
  partitions: false,
  pauses: false,
  powerLosses: false,
  kills: false,
  restarts: false,
  tornWrites: false,
  slowDisks: false,
  slowStores: false,
  failingDisks: false,
  wallJumps: false,
  transfers: false,
  memberChanges: false,
  drift: 0,
  everyMs: 1_000,
  lastsMs: 1_000,
};

/** A world with a proxy, enough clients to share it, and reads that it can cache. */
export const proxiedWorld: WorldOverrides = {
  proxied: true,
  clients: 5,
  watchers: 4,
  calls: { ...usualCalls, readSerializable: 40 },
};

/** A world with users: some clients share one, and some have none. */
export const securedWorld: WorldOverrides = { secured: true, clients: 6, watchers: 5 };

/** A world with greedy clients. Every second one has no other trouble, so the others must make progress. */
export function greedyWorld(seed: number): WorldOverrides {
  const calm = { faults: noFaults, network: { delayMsMax: 10, lossRate: 0, straggleRate: 0 } };
  return { greedyClients: 1 + (seed % 3), quotaBytes: undefined, ...(seed % 2 === 0 && calm) };
}

/** A calm world of three members, with a crowd that costs them far more than an election timeout. */
export const crowdedWorld: WorldOverrides = {
  members: 3,
  crowd: 300,
  turnMs: 0.5,
  faults: noFaults,
  quotaBytes: undefined,
  network: { delayMsMax: 10, lossRate: 0, straggleRate: 0 },
};
