// Puts together what keeps the store of a core node from filling up: the quota, the reserve above
// it, early compaction, and the report on all that (server/cluster/DESIGN.md).

import { leaseCost } from '../apply/request-cost.ts';
import { EarlyCompaction } from '../cluster/early-compaction.ts';
import { Quota } from '../cluster/quota.ts';
import { Reserve } from '../cluster/reserve.ts';
import { StoreUsage } from '../cluster/store-usage.ts';
import { emptyCommand } from '../commands/empty-command.ts';
import type { Replica } from '../replica/replica.ts';
import { type CoreNodeOptions, defaultBudgets } from './core-node-options.ts';
import type { State } from './state.ts';

export interface NodeSpaceParts {
  readonly memberId: bigint;
  readonly options: CoreNodeOptions;
  readonly state: State;
  readonly replica: Replica;
}

export interface NodeSpace {
  readonly quota: Quota;
  readonly usage: StoreUsage;
  stop(): void;
}

export function nodeSpace({ memberId, options, state, replica }: NodeSpaceParts): NodeSpace {
  const { alarms, lessor, store } = state;
  const { clock, limitList, log, quotaBytes = Number.POSITIVE_INFINITY } = options;
  const { reserveBytesMin } = { ...defaultBudgets, ...options.budgets };
  const reserveBytes = Math.max(quotaBytes / 8, reserveBytesMin);
  const usedBytes = (): number => store.size.bytes + lessor.size * leaseCost;
  const pendingBytes = (): number => replica.proposals.pendingBytes;
  const earlyCompaction = options.compactsEarly
    ? new EarlyCompaction({
        space: () => {
          const { historyBytes } = store.size;
          return {
            quotaBytes,
            reserveBytes,
            liveBytes: usedBytes() - historyBytes,
            historyBytes,
            isFull: alarms.noSpace,
          };
        },
        store,
        isLeading: () => replica.isLeading,
        compact: (revision) => replica.propose({ ...emptyCommand, compact: { revision } }),
        clock,
        log,
      })
    : undefined;
  const freeableBytes = (): number => (earlyCompaction === undefined ? 0 : store.size.historyBytes);
  const reserve = new Reserve({
    quotaBytes,
    reserveBytes,
    store,
    usedBytes: () => usedBytes() + pendingBytes(),
    freeableBytes,
    clock,
    log,
  });
  const quota = new Quota({
    bytesMax: options.quotaBytes,
    usedBytes,
    pendingBytes,
    memberId,
    alarms,
    reserve,
    clock,
    log,
    linearize: () => replica.linearize(),
    propose: (alarm) => replica.propose({ ...emptyCommand, alarm }),
  });
  const lastingBytes = (): number => usedBytes() - freeableBytes();
  const usage = new StoreUsage({ quotaBytes, lastingBytes, store, earlyCompaction, clock });
  const unlist = [usage, reserve].map((limit) => limitList?.add(limit));
  return {
    quota,
    usage,
    stop: () => {
      for (const part of [quota, usage, earlyCompaction]) part?.stop();
      for (const each of unlist) each?.();
    },
  };
}
