// The file of an export, the review of a folder, and the result of carrying it out.

import test from 'ava';
import { exportText, folderLimits, readExport } from '../../../dashboard/page/model/export-file.ts';
import {
  type Answer,
  carryOut,
  deleteStep,
  exportStep,
  importStep,
} from '../../../dashboard/page/model/folder-plan.ts';
import { keyId } from '../../../dashboard/page/model/key-ids.ts';
import fc from '../../harness/fast-check.ts';

const read = (content: string | Buffer) => readExport(new Blob([content]));

test('names, bytes and flags come back exactly from a file', async (t) => {
  const entry = fc.record(
    {
      name: fc.oneof(fc.string({ minLength: 1 }), fc.string({ unit: 'binary', minLength: 1 })),
      flags: fc.bigInt(0n, 2n ** 64n - 1n).map(String),
      value: fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('base64')),
    },
    { noNullPrototype: true },
  );
  const lists = fc.uniqueArray(entry, { minLength: 1, selector: ({ name }) => name });
  await fc.assert(fc.property(lists, async (entries) => t.deepEqual(await read(exportText(entries)), entries)));
});

test("files from Windows and from Consul's API are read", async (t) => {
  const text = '\ufeff[\r\n{"Key":"é","Value":null,"LockIndex":0}]';
  for (const file of [text, Buffer.from(text, 'utf16le')])
    t.deepEqual(await read(file), [{ name: 'é', flags: '0', value: '' }]);
});

test('a bad file is refused with its first mistake', async (t) => {
  const withField = (field: string): string => `[{"key":"a","value":"",${field}}]`;
  const cases = [
    ['', /is empty/],
    ['[]', /no keys/],
    ['[{', /not valid JSON/],
    ['{}', /must be a list/],
    [Buffer.of(0x5b, 0xe9), /UTF-8/],
    ['[null]', /Entry 1 needs a "key"/],
    ['[{"key":5}]', /Entry 1 needs a "key"/],
    ['[{"key":"a"}]', /Entry 1, "a": "value" is missing/],
    ['[{"key":"\\ud800"}]', /not valid Unicode/],
    ['[{"key":"a","value":""},{"key":"a","value":""}]', /Entries 1 and 2/],
    [withField('"namespace":"x"'), /no namespaces/],
    [`[${'0,'.repeat(folderLimits.keys)}0]`, /more than 25,000/],
    ...['-1', '1.5', '"1"', 2n ** 64n].map((flags) => [withField(`"flags":${flags}`), /"flags" must/]),
    ...['8080', '"a b="', '"abc"', '"a==="'].map((value) => [withField(`"value":${value}`), /base64/]),
  ];
  for (const [file, message] of cases) await t.throwsAsync(read(file), { message });
});

test('a review says what happens to each key', (t) => {
  const groupOf = (name: string, stored = {}, isEntry = true): string => {
    const seen = { key: keyId(name, isEntry), revision: 0, mayChange: true, ...stored };
    return importStep(seen, { name, flags: '1', value: '' }, keyId('a/', isEntry)).group;
  };
  t.is(groupOf('a/b/'), 'To create');
  t.is(groupOf('a/b', { revision: 2, value: '', flags: '0' }), 'To replace');
  t.is(groupOf('a/b', { revision: 2, value: '', flags: '1' }), 'Already the same');
  t.regex(groupOf('ab'), /outside/);
  t.regex(groupOf('a/../b'), /cannot read/);
  t.regex(groupOf('a/b', { mayChange: false }), /no right/);
  t.regex(groupOf('a/b', {}, false), /no flags/);
  t.regex(exportStep({ key: '6Q', revision: 2, mayChange: true }).group, /not UTF-8/);
});

test('a conflict is passed over, an error ends the run, and every key has its fate', async (t) => {
  const steps = Array.from({ length: 20 }, (_, revision) =>
    deleteStep({ key: 'YQ', revision, mayChange: revision > 0 }),
  );
  const answers: Record<number, Answer> = { 1: 'conflict', 2: 'same', 8: { problem: 'lost', isRefused: false } };
  const sent: number[] = [];
  const send = async ({ seen: { revision } }): Promise<Answer> => {
    sent.push(revision);
    return answers[revision] ?? 'done';
  };
  await carryOut(steps, { send, isStopped: () => true });
  t.deepEqual(sent, []);
  const groups = (await carryOut(steps, { send, isStopped: () => false })).map(({ group }) => group);
  t.regex(groups.join('|'), /^Left out[^|]*\|Left alone[^|]*\|Already gone(\|Deleted){5}\|May or may not.*Not tried$/);
  t.deepEqual(
    sent,
    groups.flatMap((group, at) => (/Left out|Not tried/.test(group) ? [] : at)),
  );
});
