// `earlier-values keep` and `earlier-values purge`. Both take the names that Consul's clients use.

import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { folderOf, keyOfFolder, treeOf } from '../../registry/kv/kept-records.ts';
import { historiesBelow, purgeKeys, type StoreAccess } from '../../registry/kv/kept-store.ts';
import { entryName, scopeOf } from '../../registry/records/key-owner.ts';
import { keptPrefixesBytesMax, keptPrefixesRecord } from '../../registry/records/kv/history-records.ts';
import { keyBytes, kvRecords } from '../../registry/records/kv/kv-records.ts';
import { storeOf } from '../cluster-call.ts';
import { badArgs, failure, orExit } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import { goQuote } from '../format/go-quote.ts';
import { pagesOf } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';

/** Each gets a mark. */
const purgedMax = 100_000;

const quoted = (prefix: string): string => goQuote(keyBytes(prefix));

export const earlierValuesKeep = defineVerb({
  name: 'earlier-values keep',
  usage: '[flags] [PREFIX...]',
  summary: "chooses or lists the prefixes for which changes through Consul's API keep the earlier value",
  details: 'Earlier values last 30 days. Changes on the dashboard always keep them. The prefix "" stands for all keys.',
  options: { stop: flag('take these prefixes off the list; the values that are kept already stay') },
  async run({ args, session, values: { stop } }) {
    if (stop && args.length === 0) throw badArgs('--stop needs a prefix');
    const named = args.map(consulName);
    const { after } = await keptPrefixesRecord.update(storeOf(session), '', (stored) => {
      const before = stored?.record.prefixes ?? [];
      const unknown = stop ? named.find((prefix) => !before.includes(prefix)) : undefined;
      if (unknown !== undefined) throw failure(`the prefix ${quoted(unknown)} is not on the list`);
      const prefixes = stop ? before.filter((it) => !named.includes(it)) : [...new Set([...before, ...named])].sort();
      if (prefixes.length === before.length) return undefined;
      if (Buffer.byteLength(keptPrefixesRecord.format({ prefixes })) > keptPrefixesBytesMax)
        throw badArgs(`the list has at most ${keptPrefixesBytesMax} bytes; choose fewer or shorter prefixes`);
      return { prefixes: prefixes.length === 0 ? undefined : prefixes };
    });
    const prefixes = after?.prefixes ?? [];
    session.out.write(
      prefixes.length === 0
        ? 'Only changes on the dashboard keep earlier values.\n'
        : `Changes through Consul's API keep earlier values below:\n${prefixes.map(quoted).join('\n')}\n`,
    );
    return 0;
  },
});

export const earlierValuesPurge = defineVerb({
  name: 'earlier-values purge',
  usage: '[flags] KEY',
  summary: "deletes the earlier values of a key in Consul's KV, also of a deleted key",
  details:
    "The present value stays. etcd's API has the recent revisions until the next compaction, and backups do not change.",
  options: {
    prefix: flag('purge all keys that begin with KEY, and exist or have kept values'),
    plain: flag("KEY is a plain key of etcd's clients"),
  },
  async run({ args: [name, ...more], session, values: { plain, prefix } }) {
    if (name === undefined || more.length > 0 || (name === '' && !prefix))
      throw badArgs('earlier-values purge takes one key');
    const access: StoreAccess = { service: session.client, call: () => session.call() };
    const key = plain ? bytesOf(name) : keyBytes(kvRecords.key(consulName(name)));
    const keys = prefix ? await keysBelow(session, access, key) : [key];
    session.out.write(`Kept values deleted: ${await orExit(purgeKeys(access, keys, session.clock.wallMs()))}\n`);
    return 0;
  },
});

/** A key without kept values still has revisions that the dashboard shows. */
async function keysBelow(session: Session, access: StoreAccess, prefix: Buffer): Promise<Buffer[]> {
  const folders = new Set((await orExit(historiesBelow(access, treeOf(prefix)))).keys());
  const scope = entryName(prefix) === undefined ? 'plain' : 'entry';
  await eachKey(pagesOf(session), { ...prefixRange(prefix), keysOnly: true }, ({ key }) => {
    if (scopeOf(key) === scope) folders.add(folderOf(key));
    if (folders.size > purgedMax) throw badArgs(`more than ${purgedMax} keys have this prefix; choose a longer one`);
  });
  session.out.complain('Note: a deleted key without kept values cannot be found; purge it by its whole name');
  return [...folders].map(keyOfFolder);
}

/** In latin1. */
function consulName(text: string): string {
  if (text.startsWith('/'))
    throw badArgs(
      `${goQuote(text)}: a name in Consul's KV does not begin with a slash; a purge takes --plain for other keys`,
    );
  return bytesOf(text).toString('latin1');
}
