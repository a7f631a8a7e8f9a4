// `kv put`, `kv delete` and `kv import`: change Consul's keys, with the flags and the output of `consul kv`.

import { messageOf } from '../../common/runtime/error-text.ts';
import { formatSize } from '../../common/runtime/units.ts';
import { keyText } from '../../registry/records/kv/kv-records.ts';
import { failure } from '../exit-error.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, integerFlag, textFlag, type Verb } from '../verb.ts';
import { type Exported, type Import, importLimits, parseExport } from './export-file.ts';
import { refuseIfForwarded } from './forwarded-keys.ts';
import { changeKeys, isReachable, operation, readEntries, valueBytesMax } from './key-store.ts';
import { base64In, dataOf, expectedIndex, flagsIn, keyOf } from './kv-arguments.ts';
import { printKv } from './kv-output.ts';

/** With the largest value on top, a batch still fits into one request. */
const batchLimits = { keys: 50, bytes: 512 * 1024 } as const;

const casOptions = {
  cas: flag('only if the key has the ModifyIndex of --modify-index'),
  'modify-index': integerFlag('for --cas, as "kv get --detailed" shows it; a put with 0 only creates the key'),
} as const;

export const kvPut: Verb = defineVerb({
  name: 'kv put',
  usage: '[flags] KEY [VALUE | @FILE | -]',
  summary: "writes one of Consul's keys",
  details: 'A lock on the key stays. Write "--" before a value that begins with a dash.',
  options: {
    flags: textFlag('0', 'NUMBER', 'a number of 64 bits to store with the value'),
    base64: flag('the value is given in base64'),
    ...casOptions,
  },
  async run({ args: [name = '', word, ...more], session, trailingFlag, values }) {
    const [key, index, flags] = [keyOf([name]), expectedIndex(values), flagsIn(values.flags)];
    if (name === '' || more.length > 0) throw usageError('kv put needs a key, and at most one value');
    if (!isReachable(name)) throw usageError('a key cannot begin with a slash, or have "//", "." or ".." as a part');
    if (flags === undefined) throw usageError('--flags: expected a whole number from 0 to 2^64-1');
    if (word === undefined && trailingFlag !== undefined) {
      const doubt = `--${trailingFlag} is a flag, so the value is empty; write "--" before a value that begins with a dash`;
      if (['base64', 'debug', 'hex', 'version'].includes(trailingFlag)) throw usageError(`${doubt}, or "" for none`);
      session.out.complain(`Warning: ${doubt}`);
    }
    const data = await dataOf(session, word ?? '', values.base64 ? 2 * valueBytesMax : valueBytesMax);
    const value = values.base64 ? base64In(data.toString('latin1')) : data;
    if (value === undefined) throw failure('the value is not base64');
    if (value.length > valueBytesMax) throw failure(`a value has at most ${formatSize(valueBytesMax)}`);
    const put = operation(index === undefined ? 'set' : 'cas', key, { value, flags, index: index ?? 0n });
    await refuseIfForwarded(session);
    if (!(await changeKeys(session, [put])))
      throw failure(`did not write to ${name}: ${index ? `its ModifyIndex is not ${index}` : 'the key exists'}`);
    return succeeded(session, 'Data written to', key);
  },
});

export const kvDelete: Verb = defineVerb({
  name: 'kv delete',
  usage: '[flags] KEY',
  summary: "deletes one of Consul's keys, or all below a prefix",
  options: {
    recurse: flag('all keys that begin with KEY'),
    all: flag("all of Consul's keys; takes no KEY"),
    ...casOptions,
  },
  async run({ args, session, values }) {
    const [key, index, isTree] = [keyOf(args), expectedIndex(values), values.recurse || values.all];
    if (values.all && key !== '') throw usageError('--all takes no key; use --recurse for a prefix');
    if (key === '' && !values.all) throw usageError('kv delete needs a key or a prefix; --all deletes every key');
    if (values.cas && (isTree || !index)) throw usageError('--cas is for one key, and needs a --modify-index above 0');
    const verb = isTree ? 'delete-tree' : values.cas ? 'delete-cas' : 'delete';
    await refuseIfForwarded(session);
    if (!(await changeKeys(session, [operation(verb, key, { index: index ?? 0n })])))
      throw failure(`did not delete ${keyText(key)}: its ModifyIndex is not ${index}`);
    return succeeded(session, isTree ? 'Deleted keys with prefix' : 'Deleted key', key);
  },
});

function succeeded(session: Session, what: string, key: string): number {
  printKv(session, { json: () => JSON.stringify({ key: keyText(key) }), text: () => `Success! ${what}: ${key}\n` });
  return 0;
}

export const kvImport: Verb = defineVerb({
  name: 'kv import',
  usage: '[flags] JSON | @FILE | -',
  summary: 'writes the keys that "kv export" of Rollcall or Consul has printed',
  details:
    `It checks the whole file first, which may have ${formatSize(importLimits.bytes)} and ${importLimits.keys} keys.\n` +
    'It overwrites the keys that exist, and leaves other keys alone. If it is interrupted, run it again.',
  options: {
    prefix: textFlag('', 'FOLDER', 'put all keys below this folder'),
    'keep-existing': flag('only create the keys that are missing'),
  },
  async run({ args: [word, ...more], session, values }) {
    if (word === undefined || more.length > 0) throw usageError('kv import needs one argument: JSON, @FILE or -');
    const { entries, warnings } = checked(
      await dataOf(session, word, importLimits.bytes),
      keyOf([values.prefix]),
      word,
    );
    for (const warning of warnings) session.out.complain(`Warning: ${warning}`);
    // The roles of people may write what they may read, so this also finds a missing right before the first write.
    const existing = await existingKeys(session, entries);
    const wanted = values.keepExisting ? entries.filter(({ key }) => !existing.has(key)) : entries;
    const done: string[] = [];
    try {
      for (const batch of batchesOf(wanted)) {
        const puts = batch.map((entry) => operation(values.keepExisting ? 'cas' : 'set', entry.key, entry));
        const isWritten = await changeKeys(session, puts);
        if (!isWritten && values.keepExisting)
          throw failure('somebody has just created one of the keys; run this again');
        done.push(...batch.map(({ key }) => key));
      }
    } finally {
      if (done.length < wanted.length) session.out.complain(`Imported ${done.length} of ${wanted.length} keys`);
    }
    if (values.keepExisting) session.out.complain(`Existing keys that were kept: ${existing.size}`);
    printKv(session, {
      json: () => JSON.stringify(done.map(keyText)),
      text: () => done.map((key) => `Imported: ${key}\n`).join(''),
    });
    return 0;
  },
});

async function existingKeys(session: Session, entries: readonly Exported[]): Promise<ReadonlySet<string>> {
  const existing = new Set<string>();
  for (const batch of batchesOf(entries)) {
    const keys = batch.map(({ key }) => key);
    for (const { key } of await readEntries(session, keys)) existing.add(key);
  }
  return existing;
}

function checked(file: Buffer, prefix: string, source: string): Import {
  try {
    if (!isReachable(prefix)) throw new Error('--prefix cannot have "//", "." or ".." as a part');
    return parseExport(file, prefix);
  } catch (error) {
    const place = source.startsWith('@') ? `${source.slice(1)}: ` : '';
    throw failure(`nothing was imported: ${place}${messageOf(error)}`);
  }
}

function batchesOf(entries: readonly Exported[]): Exported[][] {
  const batches: Exported[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const entry of entries) {
    if (bytes >= batchLimits.bytes || batches.at(-1)!.length === batchLimits.keys) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)!.push(entry);
    bytes += 2 * entry.key.length + entry.value.length;
  }
  return batches;
}
