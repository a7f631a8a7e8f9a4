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
export function matching(names: readonly string[], words: readonly string[]): readonly string[] {
  const typed = words.join(' ');
  const wanted = aliases.get(typed) ?? typed;
  const exact = names.filter((name) => beginsWith(name, wanted));
  return exact.length > 0 ? exact : names.filter((name) => name.startsWith(wanted) && isEtcdctls(name));
}

/** Compares whole words. */
function beginsWith(name: string, words: string): boolean {
  return name === words || name.startsWith(`${words} `);
}
