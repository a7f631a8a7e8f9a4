// `kv history` and `kv rollback`: the earlier values of one of Consul's keys, as the dashboard shows them and puts them
// back. Through an agent, they use the routes of its dashboard.

import * as v from 'valibot';
import { printableLine } from '../../common/printable-text.ts';
import * as field from '../../common/records/fields.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import { changeKey } from '../../registry/kv/key-changes.ts';
import { readKey } from '../../registry/kv/key-reader.ts';
import { dataKey, keyBytes, keyText } from '../../registry/records/kv/kv-records.ts';
import { authorOf } from '../change-author.ts';
import { failure } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, integerFlag, noOptions, type Verb } from '../verb.ts';
import { refuseIfForwarded } from './forwarded-keys.ts';
import { keyAccessOf, withRole } from './key-store.ts';
import { keyOf } from './kv-arguments.ts';

const previewCharsMax = 60;

const shownValue = v.object({
  revision: v.number(),
  readAt: v.number(),
  keptMs: field.optionalNumber,
  value: v.string(),
  isText: v.boolean(),
  isCut: v.boolean(),
  bytes: v.number(),
});

/** The part of `KeyDetails` that these verbs use. */
const keyHistory = v.object({
  current: v.optional(shownValue),
  earlier: v.array(shownValue),
  isCompacted: v.boolean(),
  edits: v.array(v.object({ revision: v.number(), atMs: v.number(), by: v.string() })),
});
type KeyHistory = field.Value<typeof keyHistory>;

export const kvHistory: Verb = defineVerb({
  name: 'kv history',
  usage: 'KEY',
  summary: "lists the earlier values of one of Consul's keys, also of a deleted one",
  details: '"rollcall kv rollback" puts one back. With -w json, it prints up to 16 KiB of each value.',
  options: noOptions,
  async run({ args, session }) {
    const key = oneKey(args, 'kv history');
    const { current, earlier, edits, isCompacted } = await historyOf(session, key);
    const values = [...(current ? [current] : []), ...earlier].map(({ readAt: _, ...value }, at) => {
      const { atMs, by } = edits.find(({ revision }) => revision === value.revision) ?? {};
      return { ...value, isCurrent: current !== undefined && at === 0, atMs, by };
    });
    printService(session, {
      header: ['REVISION', 'WRITTEN', 'BY', 'BYTES', 'VALUE'],
      rows: values.map(({ atMs, by = '-', bytes, isCurrent, isText, revision, value }) => [
        `${revision}${isCurrent ? ' (current)' : ''}`,
        timeText(atMs),
        by,
        String(bytes),
        !isText ? '(not text)' : value.length > previewCharsMax ? `${value.slice(0, previewCharsMax)}…` : value,
      ]),
      json: { key: keyText(key), values, isDeleted: current === undefined, isCompacted },
    });
    if (current === undefined) session.out.complain(`Note: ${keyText(key)} is deleted`);
    if (isCompacted)
      session.out.complain(
        'Note: the store has forgotten older values; "rollcall earlier-values keep" keeps them for 30 days',
      );
    return 0;
  },
});

export const kvRollback: Verb = defineVerb({
  name: 'kv rollback',
  usage: '[flags] KEY',
  summary: "puts back an earlier value of one of Consul's keys, also of a deleted one",
  details: 'That is a new change, so a second rollback takes it back. Flags and a lock on the key stay.',
  options: { to: integerFlag('the revision of the value, as "kv history" lists it (default: the last other value)') },
  async run({ args, given, session, values: { to } }) {
    const key = oneKey(args, 'kv rollback');
    await refuseIfForwarded(session);
    const { current, earlier } = await historyOf(session, key);
    // A lock that changes hands makes a revision with the same value.
    const candidates = given.has('to')
      ? [current ?? [], earlier].flat().filter(({ revision }) => revision === to)
      : earlier;
    for (const { readAt, revision } of candidates) {
      const outcome = await putBack(session, key, { readAt, revision: current?.revision ?? 0 });
      if (outcome === 'conflict') throw failure(`somebody else has just changed ${keyText(key)}; nothing was put back`);
      if (outcome === 'same' && !given.has('to')) continue;
      const text = outcome === 'same' ? 'already has the value' : 'has the value';
      session.out.write(`${printableLine(`${keyText(key)} ${text} of revision ${revision}`)}\n`, {
        key: keyText(key),
        revision,
      });
      return 0;
    }
    throw failure(
      `${keyText(key)} has no ${given.has('to') ? `value of revision ${to}` : 'other value'} in its history`,
    );
  },
});

function oneKey(args: readonly string[], verb: string): string {
  const key = keyOf(args);
  if (key === '') throw usageError(`${verb} needs a key`);
  return key;
}

async function historyOf(session: Session, key: string): Promise<KeyHistory> {
  const reading = { nowMs: session.clock.wallMs(), wantsAll: true };
  const history = session.agent
    ? parseJson(keyHistory, await askPage(session, key, { path: '', query: 'earlier=all' }))
    : v.parse(keyHistory, await withRole([key], readKey(keyAccessOf(session), storedKey(key), reading)));
  if (history.current === undefined && history.earlier.length === 0)
    throw failure(`no key exists at: ${keyText(key)}, and no earlier value is known`);
  return history;
}

/** `revision`: the one that the key has now. */
async function putBack(
  session: Session,
  key: string,
  { readAt, revision }: Record<'readAt' | 'revision', number>,
): Promise<string> {
  if (session.agent) {
    return parseJson(
      v.string(),
      await askPage(session, key, { path: '/put-back', query: `revision=${revision}&at=${readAt}` }),
    );
  }
  const change = { key: storedKey(key), revision, by: authorOf(session), nowMs: session.clock.wallMs() };
  return withRole([key], changeKey(keyAccessOf(session), { ...change, action: { verb: 'put-back', readAt } }));
}

/** A request with a `path` is a change. */
async function askPage(
  session: Session,
  key: string,
  { path, query }: Record<'path' | 'query', string>,
): Promise<string> {
  const target = `/ui/data/key${path}?key=${storedKey(key).toString('base64url')}&${query}`;
  const { isFound, text } = await session.agent!.request({
    target,
    ...(path !== '' && { method: 'POST' }),
    timeoutMs: session.call().timeoutMs,
  });
  if (!isFound) throw failure('the agent of this host does not serve the history of keys');
  return text;
}

function storedKey(key: string): Buffer {
  return keyBytes(dataKey(key));
}
