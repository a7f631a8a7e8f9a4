// Parses the benchmark's command line.

import { parseArgs } from 'node:util';
import { headlines } from './headlines.ts';
import { type FleetPlan, fleetPhases, type Suite } from './suite.ts';

const defaults = { rounds: 3, minutes: 10, hosts: 1_000, changes: 100 };
const most = { rounds: 100, minutes: 120, hosts: 10_000, spread: 600, changes: 20_000 };
const quickHosts = 20;

export interface Plan {
  readonly chosen: readonly Suite[];
  readonly rounds: number;
  readonly minutes: number;
  readonly hosts: number;
  readonly quick: boolean;
  readonly profile: boolean;
  readonly publish: boolean;
  /** The only product to run. */
  readonly on: 'rollcall' | 'etcd' | undefined;
  /** Where profiles stay after the run. */
  readonly profileDir: string | undefined;
  readonly fleet: FleetPlan;
  readonly jobs: readonly string[] | undefined;
}

export function usage(suites: readonly Suite[]): string {
  const names = (chosen: readonly Suite[]): string => chosen.map(({ name }) => name).join(', ');
  const fewer = suites.filter(({ roundsMax }) => roundsMax).map(({ name, roundsMax }) => `${name} ${roundsMax}`);
  return `npm run bench -- [--only SUITE,…] [--rounds N] [--minutes N] [--hosts N] [--quick] [--profile] [--publish]

  --only SUITE,…  some of: ${names(suites)};
                  default all but ${names(suites.filter(({ onlyWhenNamed }) => onlyWhenNamed))}
  --rounds N      rounds in which the products take turns (default ${defaults.rounds}, with --quick 1; suites that take
                  long have fewer: ${fewer.join(', ')})
  --minutes N     how long ${names(suites.filter(({ lastsMinutes }) => lastsMinutes))} lasts for each product (default ${defaults.minutes})
  --hosts N       how many hosts fleet has (default ${defaults.hosts}, with --quick ${quickHosts})
  --secure        fleet with TLS and users
  --joined        fleet with --init and --join, and a rotation of the CA; etcd then runs as with --secure
  --changes N,…   how many instances of fleet change in a second (default ${defaults.changes}); each rate has a phase
  --spread N      the hosts of fleet start within N seconds (default: at once)
  --until PHASE   the last phase of fleet: ${fleetPhases.join(', ')}
  --json FILE     fleet appends the figures of each run to FILE, as one line of JSON
  --jobs WORDS,…  only the jobs of breadth whose name contains one of these
  --on PRODUCT    only rollcall, or only etcd
  --quick         small counts: shows that everything works, in a few minutes; not for figures
  --profile       Rollcall alone, one round: where its processor time goes
  --profile-dir DIR
                  the same, and keeps the profiles in DIR
  --publish       the suites of docs/reference/performance.md; writes its figures and its plot;
                  with --only, just the results, or the tables of: ${names(suites.filter(({ tables }) => tables))}`;
}

/** Returns `help`, or what is wrong with the command line. */
export function planOf(args: string[], suites: readonly Suite[]): Plan | 'help' | { readonly wrong: string } {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  try {
    const options = { only: text, rounds: text, minutes: text, hosts: text, quick: flag, profile: flag };
    const ofFleet = { secure: flag, joined: flag, changes: text, spread: text, until: text, json: text };
    const more = { jobs: text, on: text, 'profile-dir': text, publish: flag, help: flag };
    const { values } = parseArgs({ args, options: { ...options, ...ofFleet, ...more } });
    if (values.help) return 'help';
    const { quick, publish, 'profile-dir': profileDir } = values;
    const profile = values.profile || profileDir !== undefined;
    const rounds = wholeNumber('rounds', values.rounds, quick || profile ? 1 : defaults.rounds);
    const minutes = wholeNumber('minutes', values.minutes, defaults.minutes);
    const hosts = wholeNumber('hosts', values.hosts, values.quick ? quickHosts : defaults.hosts);
    const on = oneOf('on', values.on, ['rollcall', 'etcd']);
    if (on !== undefined && (publish || profile)) throw new Error('--on excludes --publish and --profile');
    const fleet = {
      isSecure: values.secure,
      isJoined: values.joined,
      changesPerSecond: values.changes?.split(',').map((rate) => wholeNumber('changes', rate, 0)) ?? [defaults.changes],
      spreadSeconds: values.spread === undefined ? 0 : wholeNumber('spread', values.spread, 0),
      // A member that is killed writes no profile.
      until: oneOf('until', values.until, fleetPhases) ?? (profile ? 'changes' : values.joined ? 'rotate' : 'kill'),
      jsonFile: values.json,
    };
    if (fleet.until === 'rotate' && !fleet.isJoined) throw new Error('--until rotate needs --joined');
    if (publish && profile) throw new Error('--publish excludes --profile');
    const jobs = values.jobs?.split(',');
    if (publish && jobs) throw new Error('--publish excludes --jobs');
    const chosen = publish ? chooseToPublish(values.only, suites) : choose(values.only, suites);
    return { chosen, rounds, minutes, hosts, quick, profile, publish, on, profileDir, fleet, jobs };
  } catch (error) {
    return { wrong: (error as Error).message };
  }
}

/** In the benchmark's order. */
function choose(only: string | undefined, suites: readonly Suite[]): Suite[] {
  if (only === undefined) return suites.filter(({ onlyWhenNamed }) => !onlyWhenNamed);
  const names = only.split(',');
  const unknown = names.filter((name) => !suites.some((suite) => suite.name === name));
  if (unknown.length > 0) throw new Error(`--only: no suite is called ${unknown.join(', ')}`);
  return suites.filter(({ name }) => names.includes(name));
}

function chooseToPublish(only: string | undefined, suites: readonly Suite[]): Suite[] {
  const isOfResults = ({ name }: Suite): boolean => headlines.some(({ suite }) => suite === name);
  if (only === undefined) return suites.filter((suite) => suite.tables || isOfResults(suite));
  if (only === 'results') return suites.filter(isOfResults);
  const chosen = choose(only, suites);
  const other = chosen.find(({ tables }) => tables === undefined);
  if (other !== undefined) throw new Error(`--publish with --only: ${other.name} has no tables of its own`);
  return chosen;
}

function oneOf<const T extends string>(option: string, text: string | undefined, allowed: readonly T[]): T | undefined {
  const found = allowed.find((word) => word === text);
  if (found === undefined && text !== undefined)
    throw new Error(`--${option}: ${text} is not one of ${allowed.join(', ')}`);
  return found;
}

function wholeNumber(option: keyof typeof most, text: string | undefined, fallback: number): number {
  const number = Number(text ?? fallback);
  if (Number.isInteger(number) && number >= 1 && number <= most[option]) return number;
  throw new Error(`--${option}: ${text} is not a whole number from 1 to ${most[option]}`);
}
