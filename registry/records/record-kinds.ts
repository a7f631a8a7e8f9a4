// Collects the declarations of all kinds of records, for code that treats every kind alike: permissions, restores,
// the sweep and the manual. A new declaration in one of these files needs no further step.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { compareText } from '../../common/runtime/compare-text.ts';
import * as acl from './access/acl-records.ts';
import * as join from './access/join-records.ts';
import * as migrationRecord from './access/migration-record.ts';
import * as signIn from './access/sign-in-records.ts';
import { RecordKind } from './declaration.ts';
import * as drainedInstances from './drains/drained-instances.ts';
import * as formatGuard from './format-guard.ts';
import * as instanceValue from './instances/instance-value.ts';
import * as guard from './intentions/guard-records.ts';
import * as intention from './intentions/intention.ts';
import * as changeNote from './journal/change-note.ts';
import * as journal from './journal/journal-batch.ts';
import * as instanceSummary from './keeper/instance-summary.ts';
import * as keeperKeys from './keeper/keeper-keys.ts';
import * as serviceLabels from './keeper/service-labels.ts';
import * as history from './kv/history-records.ts';
import * as kv from './kv/kv-records.ts';
import * as failed from './leases/failed-records.ts';
import * as heldRecord from './leases/held-record.ts';
import * as leaseRecord from './leases/lease-record.ts';
import * as tagOverride from './leases/tag-override.ts';
import * as agentMemory from './nodes/agent-memory.ts';
import * as node from './nodes/node.ts';
import * as emptyServices from './reports/empty-services.ts';
import * as proxyReports from './reports/proxy-reports.ts';
import * as readerRecord from './reports/reader-record.ts';
import * as usageRecord from './reports/usage-record.ts';
import * as datacenterRecord from './routing/datacenter-record.ts';
import * as preparedQuery from './routing/prepared-query.ts';
import * as serviceAlias from './routing/service-alias.ts';
import * as servicePolicy from './routing/service-policy.ts';
import * as serviceRules from './routing/service-rules.ts';
import * as sync from './sync/sync-records.ts';

const modules: readonly object[] = [
  acl,
  join,
  signIn,
  drainedInstances,
  formatGuard,
  migrationRecord,
  instanceValue,
  tagOverride,
  guard,
  intention,
  changeNote,
  journal,
  instanceSummary,
  keeperKeys,
  serviceLabels,
  history,
  kv,
  failed,
  heldRecord,
  leaseRecord,
  agentMemory,
  node,
  proxyReports,
  readerRecord,
  usageRecord,
  emptyServices,
  datacenterRecord,
  preparedQuery,
  serviceAlias,
  servicePolicy,
  serviceRules,
  sync,
];

/** In the order of their keys. */
export const recordKinds: readonly RecordKind[] = modules
  .flatMap((module) => Object.values(module).filter((value) => value instanceof RecordKind))
  .sort((a, b) => compareText(a.prefix, b.prefix));

/** `/rollcall/`, `/rollcall-kv/` and so on. Later releases may add kinds below them. */
export const ownPrefixes: readonly string[] = [
  ...new Set(recordKinds.map(({ prefix }) => prefix.slice(0, prefix.indexOf('/', 1) + 1))),
];

/** Undefined for the keys of other programs, and of later releases. */
export function kindOf(key: string): RecordKind | undefined {
  const isOneKey = ({ prefix }: RecordKind): boolean => key === prefix;
  return recordKinds.find(isOneKey) ?? recordKinds.find(({ prefix, rest }) => rest !== '' && key.startsWith(prefix));
}

/** The keys of this kind that belong to a node: those that fit the pattern up to `NODE`. Without that, all. */
export function ownKeys({ prefix, rest }: RecordKind, node: string, service = ''): KeyRange {
  const [, own = '', separator] = /^(.*NODE)(.)?/.exec(rest) ?? [];
  const words: Readonly<Record<string, string>> = { NODE: node, SERVICE: service, ROLE: 'host' };
  const key = Buffer.from(prefix + own.replace(/[A-Z]+/g, (word) => words[word]!) + (separator ?? ''));
  return own !== '' && separator === undefined ? { key, rangeEnd: Buffer.alloc(0) } : prefixRange(key);
}
