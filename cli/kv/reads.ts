// `kv get`, `kv list` and `kv export`: read Consul's keys, with the output of `consul kv`.

import { isUtf8 } from 'node:buffer';
import type { ShownEntry } from '../../registry/kv/api-entries.ts';
import { levelNames } from '../../registry/kv/kv-reads.ts';
import { keyBytes, keyText } from '../../registry/records/kv/kv-records.ts';
import { failure } from '../exit-error.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, noOptions, textFlag, type Verb } from '../verb.ts';
import { exportText, whyNotImportable } from './export-file.ts';
import { readEntries, readPrefix } from './key-store.ts';
import { keyOf } from './kv-arguments.ts';
import { entryDetails, entryJson, printKv, shownKey } from './kv-output.ts';

const separator = textFlag('/', 'TEXT', 'a listed name ends at the first of these after the prefix');

export const kvGet: Verb = defineVerb({
  name: 'kv get',
  usage: '[flags] KEY',
  summary: "prints the value of one of Consul's keys",
  details: 'Exits with 1 if there is no such key.',
  options: {
    recurse: flag('all keys that begin with KEY, each as KEY:VALUE'),
    detailed: flag('with flags, indexes, and the session that holds the lock'),
    base64: flag('print values in base64'),
    keys: flag('only names, as "kv list" prints them'),
    separator,
  },
  async run({ args, session, values: { base64, detailed, keys, recurse, separator } }) {
    const key = keyOf(args);
    if (keys) return listKeys(session, key, separator);
    if (key === '' && !recurse) throw usageError('kv get needs a key, or --recurse');
    const entries = await (recurse ? readPrefix(session, key) : readEntries(session, [key]));
    if (entries.length === 0 && !recurse) throw failure(`no key exists at: ${keyText(key)}`);
    const textOf = (entry: ShownEntry): string => {
      const value = entry.value.toString(base64 ? 'base64' : 'latin1');
      const key = shownKey(session, entry.key);
      return detailed ? entryDetails({ ...entry, key }, value) : `${recurse ? `${key}:` : ''}${value}\n`;
    };
    printKv(session, {
      json: () => (recurse ? `[${entries.map(entryJson).join()}]` : entryJson(entries[0]!)),
      text: () => entries.map(textOf).join(detailed ? '\n' : ''),
    });
    return 0;
  },
});

export const kvList: Verb = defineVerb({
  name: 'kv list',
  usage: '[flags] [PREFIX]',
  summary: "lists the names of Consul's keys and folders below a prefix",
  options: { recurse: flag('also the keys within the folders'), separator },
  run: ({ args, session, values }) => listKeys(session, keyOf(args), values.recurse ? '' : values.separator),
});

async function listKeys(session: Session, prefix: string, separator: string): Promise<number> {
  const mark = Buffer.from(separator).toString('latin1');
  const entries = await readPrefix(session, prefix, { keysOnly: true, separator: mark });
  const nameOf = levelNames(prefix, mark);
  const names = entries.flatMap(({ key }) => nameOf(key) ?? []);
  printKv(session, {
    json: () => JSON.stringify(names.map(keyText)),
    text: () => names.map((it) => `${shownKey(session, it)}\n`).join(''),
  });
  return 0;
}

export const kvExport: Verb = defineVerb({
  name: 'kv export',
  usage: '[flags] [PREFIX]',
  summary: 'prints the keys below a prefix as JSON, for "kv import" of Rollcall or Consul',
  options: noOptions,
  async run({ args, session }) {
    const entries = await readPrefix(session, keyOf(args));
    const unfit = entries.find(({ key }) => /[\x80-\xff]/.test(key) && !isUtf8(keyBytes(key)));
    if (unfit) session.out.complain(`Warning: the export changes names that are not UTF-8: ${keyText(unfit.key)}`);
    const text = exportText(entries);
    const bytes = Buffer.from(text);
    session.out.write(session.out.terminals?.stdout ? text : bytes);
    const problem = whyNotImportable(entries, bytes);
    if (problem) session.out.complain(`Warning: "rollcall kv import" cannot read this back as it is: ${problem}`);
    return 0;
  },
});
