// Which verbs a word on the command line stands for, and which verbs are etcdctl's.

import { aliases } from './aliases.ts';

/** First words, in the order of the help. */
export const etcdctlCommands: readonly string[] = (
  'get put del txn watch lease lock elect member endpoint snapshot alarm compaction defrag move-leader downgrade ' +
  'auth user role make-mirror check cluster-health migrate completion version'
).split(' ');

/** Whether the verb has etcdctl's flags and output. */
export function isEtcdctls(name: string): boolean {
  return etcdctlCommands.includes(name.split(' ')[0]!) && name !== 'auth setup' && name !== 'auth passwords';
}

/** The verbs that begin with these words; as in etcdctl, the last word of its commands may be abbreviated. */
export function matching<Named extends { readonly name: string }>(
  table: readonly Named[],
  words: readonly string[],
): readonly Named[] {
  const typed = words.join(' ');
  const wanted = aliases.get(typed) ?? typed;
  const exact = table.filter(({ name }) => beginsWith(name, wanted));
  if (exact.length > 0) return exact;
  return table.filter(({ name }) => name.startsWith(wanted) && isEtcdctls(name));
}

/** Compares whole words. */
function beginsWith(name: string, words: string): boolean {
  return name === words || name.startsWith(`${words} `);
}
