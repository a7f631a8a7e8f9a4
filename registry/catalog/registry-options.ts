// Options that say where the registry is in the store, where a copy of it is saved, and how long
// its last known state may be used. Every role with a catalog spreads these rows into its own
// table, so that they mean the same everywhere.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { type KeyLayout, rollcallLayout } from '../records/layouts/key-layout.ts';
import { siteOptions } from '../sites/site-options.ts';
import { type ForeignValues, foreignLayoutsOf, foreignOptions, withSlash } from './foreign-options.ts';

const section = 'Registry';
const { duration, list, text } = rowsIn(section);

/** 24 days, because timers have 31 bits of milliseconds. */
const staleForMsMax = 24 * 86_400_000;

/** The option that turns holding off: for a reader, or for the instances of an agent. */
export function dropExpired(help: string) {
  return { kind: 'boolean', default: false, section, help } as const;
}

/** The bounds of every flag for the TTL of a registration's lease. */
export const leaseTtl = { kind: 'duration', default: '15s', minMs: 2000, maxMs: 86_400_000 } as const;

/** Also options of the agent. */
export const followOptions = defineOptions({
  follow: {
    kind: 'enum',
    values: ['all', 'used', 'auto'],
    default: 'auto',
    section,
    help: 'which services to keep in memory: "all", or only the services "used" by clients; "auto" switches from all to used above about 20,000 instances or 32MiB',
  },
  'follow-services': list(
    'NAME,…',
    'services to keep in memory even before a client uses them, so that lookups of these services work during an outage',
  ),
  'report-usage': {
    kind: 'boolean',
    default: true,
    section,
    help: 'report to the cluster which services the clients of this process use, and at which instances the proxy sees errors',
  },
});

export const registryOptions = defineOptions({
  prefix: {
    kind: 'string',
    default: '/rollcall/',
    placeholder: 'KEY',
    section,
    help: 'key prefix of the registry',
  },
  ...foreignOptions,
  'drop-expired': dropExpired(
    'drop an instance as soon as its lease expires; by default, if most or all instances of a service expire at once, they are held: they stay available while they accept connections',
  ),
  ...followOptions,
  'stale-for': {
    ...duration(
      '24h',
      'how long to keep answering lookups from the local copy of the registry while the cluster is unavailable',
    ),
    minMs: 0,
    maxMs: staleForMsMax,
  },
  'data-dir': text(
    'DIR',
    'directory for a copy of the registry, so that lookups work after a restart even if the cluster is unavailable',
  ),
  ...siteOptions,
});

export type RegistryValues = OptionValues<typeof registryOptions>;

/** For a role that lacks some of the flags. */

/** The layouts to read. Throws a UsageError if their prefixes overlap. */
export function layoutsOf(values: ForeignValues & Pick<RegistryValues, 'prefix' | 'dropExpired'>): KeyLayout[] {
  if (values.prefix === '') throw new UsageError('--prefix is empty; expected a key prefix such as /rollcall/');
  return [rollcallLayout(withSlash(values.prefix), !values.dropExpired), ...foreignLayoutsOf(values, values.prefix)];
}

export { withSlash };
