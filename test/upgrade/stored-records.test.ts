// Every record that an earlier release has written is readable with today's declaration, and keeps its fields. The
// stores and logs of the fixtures have all revisions of their keys, so this also covers the records that were replaced or deleted.

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import protobuf from 'protobufjs';
import { aclListRecords } from '../../registry/records/access/acl-records.ts';
import { instanceRecords } from '../../registry/records/instances/instance-value.ts';
import { failedInstanceRecords } from '../../registry/records/leases/failed-records.ts';
import { kindOf } from '../../registry/records/record-kinds.ts';
import { queryRecords } from '../../registry/records/routing/prepared-query.ts';
import { identityRecords } from '../../registry/records/sync/consul-bridge.ts';
import { syncLeaderRecords, syncStatusRecords } from '../../registry/records/sync/sync-records.ts';
import { decodeRow } from '../../server/mvcc/revision-row.ts';
import { revisionRange } from '../../server/storage/keys.ts';
import { openRocksdbStore } from '../../server/storage/rocksdb-store.ts';
import { extracted, named } from './fixture-files.ts';

/** Their parsers are written by hand, and return other forms than the stored ones. */
const handWritten = [instanceRecords, failedInstanceRecords, queryRecords];
/** `creationOf` reads the first. The second only makes a host write its record again. */
const outsideSchemas = ['/rollcall/routing/intentions/: .createdMs', '/rollcall/guard/callers/: .filters.0.intention'];
const parts = [...Object.values(aclListRecords), syncLeaderRecords, syncStatusRecords, identityRecords];

/** A log has each put as protobuf: the key as field 1, and the value as field 2. This finds those with JSON. */
function* putsIn(log: Buffer) {
  for (let at = log.indexOf('/rollcall'); at !== -1; at = log.indexOf('/rollcall', at + 1)) {
    if (log[at - 2] !== 0x0a) continue;
    const reader = protobuf.Reader.create(log.subarray(at - 1));
    const key = Buffer.from(reader.bytes());
    const value = reader.uint32() === 0x12 ? Buffer.from(reader.bytes()) : Buffer.alloc(0);
    if (/^[[{]/.test(value)) yield { key, value };
  }
}

async function* valuesIn(directory: string) {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  for (const path of paths.filter((it) => it.includes('/wal/'))) yield* putsIn(readFileSync(join(directory, path)));
  for (const path of paths.filter((it) => it.endsWith('/CURRENT'))) {
    const store = await openRocksdbStore({ path: dirname(join(directory, path)), createIfMissing: false });
    for await (const rows of store.scan(revisionRange())) for (const row of rows) yield decodeRow(row.value);
    await store.close();
  }
}

/** The paths of the stored fields that the record lacks, or has with another value. Absent and false are the same. */
function lostFields(stored, record, path = '') {
  if (typeof stored !== 'object' || stored === null) return stored === record || (!stored && !record) ? [] : [path];
  return Object.keys(stored).flatMap((name) => lostFields(stored[name], record?.[name], `${path}.${name}`));
}

for (const name of named('')) {
  test(`the records of ${name} are readable, and keep their fields`, async (t) => {
    const { directory } = await extracted(t, name);
    const problems = new Set();
    let count = 0;
    for await (const { key, value } of valuesIn(directory)) {
      const text = key.toString();
      const kind = parts.find((it) => text.startsWith(it.prefix) && it.key(it.nameOf(text)) === text) ?? kindOf(text);
      if (kind === undefined || value.length === 0 || kindOf(text).encoding !== 'JSON') continue;
      count++;
      const parsed = kind.read(value, kind.nameOf(text));
      if ('problem' in parsed) problems.add(`${text}: ${parsed.problem}`);
      else if (typeof parsed.value !== 'string' && !handWritten.includes(kind)) {
        const lost = lostFields(JSON.parse(value), JSON.parse(kind.format(parsed.value)));
        for (const path of lost) problems.add(`${kind.prefix}: ${path}`);
      }
    }
    t.deepEqual(
      [...problems].filter((problem) => !outsideSchemas.includes(problem)),
      [],
    );
    t.true(count > 0);
  });
}
