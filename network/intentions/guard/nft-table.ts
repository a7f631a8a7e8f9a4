// The guard's nftables table as sets and chains, and its text. Operators save their firewall with `nft list ruleset`,
// so use only what nft can print and read again. ruleset.ts fills it. Pure.

import { contains, parseNetwork } from '../../../common/host/network.ts';
import { deleteTable, flushTable } from '../../nft/script.ts';
import { digestOf } from '../plan.ts';

export const table = 'inet rollcall_guard';

/** The kernel records this many denied senders of each kind for a rule, for this long. */
export const sendersMax = 128;

export const recordedSeconds = 3_600;

export interface Ruleset {
  /** Definitions by name. A name always has the same definition, so a set can stay when the rules change. */
  readonly sets: ReadonlyMap<string, string>;
  readonly chains: ReadonlyMap<string, readonly string[]>;
}

export const families = [
  { ip: 'ip', type: 'ipv4_addr', has: (address: string): boolean => !address.includes(':') },
  { ip: 'ip6', type: 'ipv6_addr', has: (address: string): boolean => address.includes(':') },
] as const;

/** -300 is before connection tracking and NAT, -99 right after the NAT of destinations, and 300 after all of them. */
export const hooks: Readonly<Record<string, string>> = {
  prerouting: 'prerouting priority -300',
  translated: 'prerouting priority -99',
  output: 'output priority -300',
  translated_output: 'output priority -99',
  postrouting: 'postrouting priority 300',
};

/**
 * The input of `nft -f`, which applies it in one step. With the names that the kernel has, the table stays,
 * and so does what its sets have noted.
 */
export function scriptOf({ chains, sets }: Ruleset, present?: Record<'chains' | 'sets', readonly string[]>): string {
  if (chains.size === 0) return deleteTable(table);
  const head = (name: string): string[] => (name in hooks ? [`type filter hook ${hooks[name]}`] : []);
  return [
    `${present === undefined ? deleteTable(table) : flushTable(table)}table ${table} {`,
    ...Array.from(sets, ([name, definition]) => `set ${name} { ${definition} }`),
    ...Array.from(chains, ([name, rules]) => `chain ${name} {\n${[...head(name), ...rules].join('\n')}\n}`),
    '}',
    ...(present?.chains ?? []).flatMap((name) => (chains.has(name) ? [] : `delete chain ${table} ${name}`)),
    ...(present?.sets ?? []).flatMap((name) => (sets.has(name) ? [] : `delete set ${table} ${name}`)),
    '',
  ].join('\n');
}

export class TableBuilder implements Ruleset {
  readonly sets = new Map<string, string>();
  readonly chains = new Map<string, string[]>();

  add(chain: string, ...rules: readonly string[]): void {
    if (rules.length > 0) this.chains.set(chain, [...(this.chains.get(chain) ?? []), ...rules]);
  }

  /** A set that rules fill. When it is full, a rule that would add to it ends there. */
  dynamicSet(name: string, type: string, { seconds = recordedSeconds, size = sendersMax } = {}): void {
    this.sets.set(name, `type ${type}; flags dynamic, timeout; timeout ${seconds}s; size ${size};`);
  }

  /** One condition for each kind of source. Single addresses are in a hash table, whose size costs no time. */
  matches(field: 'saddr' | 'daddr', sources: readonly string[]): string[] {
    return families.flatMap(({ has, ip, type }) => {
      const single = sources.filter((source) => has(source) && !source.includes('/'));
      const ranges = [...new Set(sources)].flatMap((it) => (has(it) && it.includes('/') ? parseNetwork(it)! : []));
      // nft refuses intervals that overlap.
      const widest = ranges.filter((range) => !ranges.some((other) => other !== range && contains(other, range)));
      const name = `${ip}_${digestOf(single)}`;
      if (single.length > 0) this.sets.set(name, `type ${type}; elements = ${listOf(single)};`);
      return [...(single.length > 0 ? [`@${name}`] : []), ...widest.map(({ text }) => text)].map(
        (it) => `${ip} ${field} ${it}`,
      );
    });
  }
}

export function listOf(values: readonly (number | string)[]): string {
  return `{ ${[...new Set(values)].join(', ')} }`;
}
