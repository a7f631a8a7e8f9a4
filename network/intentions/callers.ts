// Which programs of a machine are which caller: from the setting `--callers`, and from containers. Pure.
//
//     billing=alice,billing=1002,batch=172.17.0.2,report

import { canonicalAddress, memberTest } from '../../common/host/network.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { type DeclaredCaller, deniedKeptMs } from '../../registry/records/intentions/guard-records.ts';
import type { Intention } from '../../registry/records/intentions/intention.ts';
import { labelOfService, quoted } from '../../registry/records/names/dns-label.ts';
import type { Offer } from './port-claims.ts';

const settingsMax = 256;
/** Longer than a sighting lasts, and than the pause of a daily job. */
export const departedKeptMs = 2 * deniedKeptMs;
const departedMax = 100;

/** With neither a user nor an address, it is the whole machine. */
export interface CallerSetting {
  readonly name: string;
  readonly user?: string;
  readonly address?: string;
}

/** The programs that one setting currently stands for. */
export interface ResolvedCaller extends DeclaredCaller {
  /** The user of the setting, if the machine does not have it. */
  readonly absentUser?: string;
  /** Its user may come or go at any moment. */
  readonly isTransient?: boolean;
}

/** A way to a service of this machine that no guard closes. */
export interface Gap {
  /** A DNS label. */
  readonly service: string;
  /** One sentence with the cause and the remedy. */
  readonly text: string;
  /** The instance that does not count as guarded, as it is registered. An empty host stands for that of the machine. */
  readonly instance?: { readonly host: string; readonly port: number };
}

/** A container that has processes. */
export interface GuardedContainer {
  readonly addresses: readonly string[];
  /** Other machines see these addresses, instead of that of the host. */
  readonly isRouted: boolean;
  /** The labels of its `SERVICE_NAME` settings. */
  readonly callers: readonly string[];
  /** The same labels, if it has no address by which the guard could know it. */
  readonly refusedCallers?: { readonly container: string; readonly names: readonly string[] };
  /** The ports that lead to its services, besides the registered ones. */
  readonly offers: readonly Offer[];
  readonly gaps?: readonly Gap[];
  /** For `web-80`, which got its suffix because the container has several ports: `web`. Both are labels. */
  readonly plainNames?: readonly (readonly [suffixed: string, plain: string])[];
  /** The text of a gap for any instance at its addresses, whoever has registered it. */
  readonly bypass?: string | undefined;
}

/** A second port must not take a container out of its intention, so that of `web` covers `web-80` unless that has its own. */
export function underPlainNames(
  offers: readonly Offer[],
  containers: readonly GuardedContainer[],
  hasIntention: (service: string) => boolean,
): readonly Offer[] {
  const names = containers.flatMap(({ plainNames = [] }) => plainNames);
  const covering = new Map(names.filter(([suffixed, plain]) => hasIntention(plain) && !hasIntention(suffixed)));
  return offers.map((offer) => ({ ...offer, service: covering.get(offer.service) ?? offer.service }));
}

/** Throws a UsageError. */
export function parseCallers(texts: readonly string[]): CallerSetting[] {
  if (texts.length > settingsMax) throw new UsageError(`--callers: at most ${settingsMax} entries are possible`);
  return texts.map((text) => {
    const [given = '', program, rest] = text.split('=').map((part) => part.trim());
    const [name, address] = [labelOfService(given), canonicalAddress(program ?? '')];
    const isProgram = program === undefined || address !== undefined || /^\w[\w.@$-]*$/.test(program);
    if (!/^\w[\w./-]*$/.test(given) || !isProgram || rest !== undefined) {
      throw new UsageError(`--callers: expected NAME, NAME=USER or NAME=ADDRESS, got ${quoted(text)}`);
    }
    if (program === undefined) return { name };
    return address === undefined ? { name, user: program } : { name, address };
  });
}

/** A caller whose last container has ended. It stays declared, so receivers need not learn of each run of a job. */
export interface DepartedCaller {
  readonly name: string;
  readonly goneMs: number;
}

export function departedCallers(
  last: readonly DepartedCaller[],
  { after, before }: Record<'after' | 'before', readonly GuardedContainer[]>,
  nowMs: number,
): DepartedCaller[] {
  const running = new Set(after.flatMap(({ callers }) => callers));
  const all = [...last, ...distinct(before.flatMap(({ callers }) => callers)).map((name) => ({ name, goneMs: nowMs }))];
  return all.filter(({ goneMs, name }) => !running.has(name) && nowMs - goneMs < departedKeptMs).slice(-departedMax);
}

/** One entry for each name, in order. */
export function declaredCallers(
  settings: readonly DeclaredCaller[],
  containers: readonly GuardedContainer[],
): DeclaredCaller[] {
  const ofContainers = containers.flatMap(({ addresses, callers }) =>
    callers.map((name): DeclaredCaller => ({ name, isWhole: false, users: [], containers: addresses })),
  );
  const merged = Array.from(
    Map.groupBy([...settings, ...ofContainers], ({ name }) => name),
    ([name, parts]) => ({
      name,
      isWhole: parts.some(({ isWhole }) => isWhole),
      users: distinct(parts.flatMap(({ users }) => users)),
      containers: distinct(parts.flatMap((part) => part.containers)),
    }),
  );
  return merged.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The programs of this machine that may call. All may if the intention lists one of `addresses`. */
export function programsOf(
  machine: { readonly callers: readonly DeclaredCaller[] },
  intention: Intention,
  addresses: readonly string[],
): { readonly users: readonly number[] | undefined; readonly containers: readonly string[] } {
  const allowed = allowedIn(machine, intention);
  const isWhole = allowed.some((caller) => caller.isWhole) || addresses.some(memberTest(intention.networks));
  const containers = allowed.flatMap((caller) => caller.containers);
  return { containers, users: isWhole ? undefined : distinct(allowed.flatMap(({ users }) => users)) };
}

export function allowedIn(
  { callers }: { readonly callers: readonly DeclaredCaller[] },
  intention: Intention,
): DeclaredCaller[] {
  return callers.filter(({ name }) => intention.callers.includes(name));
}

/** Without repetitions, and in an order that depends only on the values. */
export function distinct<T extends number | string>(values: Iterable<T>): T[] {
  return [...new Set(values)].sort();
}
