// The keeper with all its duties. Every agent, DNS node and proxy creates one and is a candidate.

import { JournalWriter } from './journal/journal-writer.ts';
import type { Duty } from './keeper/duty.ts';
import { FailedHosts } from './keeper/failed-hosts.ts';
import { ForgetDrains } from './keeper/forget-drains.ts';
import { ForgetUsage } from './keeper/forget-usage.ts';
import { HoldInstances } from './keeper/hold-instances.ts';
import { Keeper, type KeeperOptions } from './keeper/keeper.ts';
import type { TermContext } from './keeper/keeper-calls.ts';
import { ListAddresses } from './keeper/list-addresses.ts';
import { ListLabels } from './keeper/list-labels.ts';
import { ListNames } from './keeper/list-names.ts';
import type { Probes } from './keeper/probe-queue.ts';
import { failsCheck } from './keeper/repeat-check.ts';
import { tcpReach } from './keeper/tcp-reach.ts';
import { TroubleEntries } from './usage/trouble-entries.ts';
import { TroubleFeed } from './usage/trouble-feed.ts';
import { UsageCache } from './usage/usage-cache.ts';

export function createKeeper(
  options: Omit<KeeperOptions, 'duties'>,
  probes: Probes = { reach: tcpReach, failsCheck: (address, check) => failsCheck(address, check, options.clock) },
): Keeper {
  const duties = (context: TermContext): readonly Duty[] => [
    new HoldInstances({ ...context, ...probes }),
    new ForgetDrains(context),
    new FailedHosts(context),
    new ListNames(context),
    new ListLabels(context),
    new ListAddresses(context),
    new ForgetUsage(context),
    new JournalWriter({
      ...context,
      reach: probes.reach,
      followErrors(open, onEntries) {
        const [usage, entries] = [new UsageCache(options), new TroubleEntries({ ...options, open, onEntries })];
        const feed = new TroubleFeed({
          ...options,
          usage,
          onTroubles: (troubles, revision) => entries.see(troubles, revision),
        });
        return {
          close() {
            feed.close();
            entries.close();
            usage.clear();
          },
        };
      },
    }),
  ];
  return new Keeper({ ...options, duties });
}
