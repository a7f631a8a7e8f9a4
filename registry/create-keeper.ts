// The keeper with all its duties. Every agent, DNS node and proxy creates one and is a candidate.

import { JournalWriter } from './journal/journal-writer.ts';
import type { Duty } from './keeper/duty.ts';
import { FailedHostsDuty } from './keeper/failed-hosts.ts';
import { ForgetDrains } from './keeper/forget-drains.ts';
import { HoldInstances } from './keeper/hold-instances.ts';
import { Keeper, type KeeperOptions } from './keeper/keeper.ts';
import { keeperCall, type TermContext } from './keeper/keeper-calls.ts';
import { ListAddresses } from './keeper/list-addresses.ts';
import { ListLabels } from './keeper/list-labels.ts';
import { ListNames } from './keeper/list-names.ts';
import type { Probes } from './keeper/probe-queue.ts';
import { ProbeRation } from './keeper/probe-ration.ts';
import { SumUpInstances } from './keeper/sum-up-instances.ts';
import { type ProbePort, reachOf } from './keeper/tcp-reach.ts';
import { YieldTags } from './keeper/yield-tags.ts';
import { Sweep } from './sweep/sweep.ts';
import { ListVacancies, type VacancyListener } from './usage/list-vacancies.ts';
import { TroubleEntries } from './usage/trouble-entries.ts';
import { TroubleFeed } from './usage/trouble-feed.ts';
import { UsageCache } from './usage/usage-cache.ts';
import { type Alarms, VacancyEntries } from './usage/vacancy-entries.ts';
import { WellKnownList } from './usage/well-known.ts';

/** `Probes` before the ration. */
export interface RawProbes extends Pick<Probes, 'failsCheck'> {
  readonly reach: ProbePort;
}

export function createKeeper(
  options: Omit<KeeperOptions, 'duties'> & Pick<VacancyListener, 'onVacant'>,
  raw: RawProbes,
): Keeper {
  // One ration for all holds, all terms and the time without a keeper.
  const ration = new ProbeRation(raw.reach, options.clock);
  const probes: Probes = { ...raw, reach: (address, port) => ration.reach(address, port) };
  // The members of the cluster do not count empty connections, so their probes need no ration.
  const memberProbes: Probes = { ...raw, reach: (host, port) => raw.reach(host, port).then(reachOf) };
  const duties = (context: TermContext): readonly Duty[] => [
    new HoldInstances({ ...context, ...probes }),
    new YieldTags(context),
    new ForgetDrains(context),
    new FailedHostsDuty(context),
    new ListNames(context),
    new ListLabels(context),
    new ListAddresses(context),
    new SumUpInstances(context),
    new Sweep({ ...context, call: keeperCall, role: 'keeper' }),
    ...reportingDuties(context, memberProbes, options.onVacant),
  ];
  return new Keeper({ ...options, duties, probes });
}

/** The journal, and the duty whose alarms it records. Either may be the first to have read the cluster. */
function reportingDuties(
  context: TermContext,
  { reach }: Probes,
  onVacant: VacancyListener['onVacant'],
): readonly Duty[] {
  let alarms: Alarms | undefined;
  let alarmEntries: VacancyEntries | undefined;
  const vacancies = new ListVacancies(context, {
    onVacant,
    onAlarms(now) {
      alarms = now;
      alarmEntries?.see(now);
    },
  });
  const journal = new JournalWriter({
    ...context,
    reach,
    followErrors(all, onEntries) {
      const begun = [...all];
      alarmEntries = new VacancyEntries(
        begun.filter(({ kind }) => kind === 'service'),
        onEntries,
      );
      if (alarms !== undefined) alarmEntries.see(alarms);
      const open = begun.filter(({ kind }) => kind === 'traffic');
      const [usage, entries] = [new UsageCache(context), new TroubleEntries({ ...context, open, onEntries })];
      const wellKnown = new WellKnownList(context);
      const feed = new TroubleFeed({
        ...context,
        usage,
        onReports: (reports) => wellKnown.see(reports),
        onTroubles: (troubles, revision) => entries.see(troubles, revision),
      });
      return {
        close() {
          feed.close();
          wellKnown.close();
          entries.close();
          usage.clear();
        },
      };
    },
  });
  return [vacancies, journal];
}
