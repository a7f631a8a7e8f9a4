// Which verbs a word on the command line stands for, and which verbs are etcdctl's.

import { aliases } from './aliases.ts';

/** Commands and groups that match only in full, so that older abbreviations keep their meaning: `ex` is `explain`. */
const unabbreviated: readonly string[] = [
  'apply',
  'debug',
  'export',
  'kv',
  'node remove',
  'node reset',
  'node show',
  'profile',
  'service alias',
  'status',
];

/** These abbreviations are older than `virtual`, `resolver` and `service split`, and keep their meaning. */
const fixedAbbreviations: ReadonlyMap<string, string> = new Map([
  ['v', 'version'],
  ['r', 'role'],
  ['service s', 'service show'],
]);

/** First words, in the order of the help. */
export const etcdctlCommands: readonly string[] = (
  'get put del txn watch lease lock elect member endpoint snapshot alarm compaction defrag move-leader downgrade ' +
  'auth user role make-mirror check cluster-health migrate completion version'
).split(' ');

/** Whether the verb has etcdctl's flags and output. */
export function isEtcdctls(name: string): boolean {
  return etcdctlCommands.includes(name.split(' ')[0]!) && name !== 'auth setup' && name !== 'auth passwords';
}

/** The verbs that begin with these words; the last word may be abbreviated. An exact match excludes longer names. */
export function matching<Named extends { readonly name: string }>(
  table: readonly Named[],
  words: readonly string[],
): readonly Named[] {
  const typed = words.join(' ');
  const wanted = fixedAbbreviations.get(typed) ?? aliases.get(typed) ?? typed;
  const exact = table.filter(({ name }) => beginsWith(name, wanted));
  if (exact.length > 0) return exact;
  const untyped = unabbreviated.filter((full) => !beginsWith(wanted, full));
  return table.filter(({ name }) => name.startsWith(wanted) && !untyped.some((full) => beginsWith(name, full)));
}

/** Compares whole words. */
function beginsWith(name: string, words: string): boolean {
  return name === words || name.startsWith(`${words} `);
}
