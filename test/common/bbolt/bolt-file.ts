// bbolt files in memory for tests: our writer creates them from a plain model, and our reader
// converts them back.

import { BoltReader } from '../../../common/snapshot/bbolt/bolt-reader.ts';
import { BoltWriter } from '../../../common/snapshot/bbolt/bolt-writer.ts';
import type { RandomAccess } from '../../../common/snapshot/bbolt/random-access.ts';
import fc from '../../harness/fast-check.ts';
import { MemorySpool } from '../../harness/memory-spool.ts';

/** Rows by bucket, both in order; keys and values are latin1 strings. */
export type Model = readonly (readonly [bucket: string, rows: readonly (readonly [key: string, value: string])[]])[];

const inOrder = (a: string, b: string): number => Buffer.compare(Buffer.from(a, 'latin1'), Buffer.from(b, 'latin1'));

/** The writer needs rows in key order; buckets may come in any order. */
export async function boltFile(model: Model): Promise<MemorySpool> {
  const file = new MemorySpool();
  const writer = new BoltWriter(file);
  for (const [name, rows] of model) {
    const bucket = writer.bucket(name);
    for (const [key, value] of rows) {
      bucket.put(Buffer.from(key, 'latin1'), Buffer.from(value, 'latin1'));
      await writer.flush();
    }
  }
  await writer.finish();
  return file;
}

export async function readBolt(file: RandomAccess): Promise<Model> {
  const reader = await BoltReader.open(file);
  const model: [string, [string, string][]][] = [];
  for (const bucket of await reader.buckets()) {
    const rows: [string, string][] = [];
    for await (const leaf of reader.rows(bucket)) {
      for (const { key, value } of leaf) rows.push([key.toString('latin1'), value.toString('latin1')]);
    }
    model.push([bucket.name.toString('utf8'), rows]);
  }
  return model;
}

const latin1 = (maxLength: number): fc.Arbitrary<string> =>
  fc.uint8Array({ minLength: 1, maxLength }).map((bytes) => Buffer.from(bytes).toString('latin1'));

/** Mostly small rows, sometimes many, and occasionally one larger than a page. */
const rowsArbitrary = fc
  .uniqueArray(
    fc.tuple(
      fc.oneof({ weight: 9, arbitrary: latin1(20) }, { weight: 1, arbitrary: latin1(3_000) }),
      fc.oneof(
        { weight: 6, arbitrary: fc.nat(60) },
        { weight: 2, arbitrary: fc.nat(1_500) },
        { weight: 1, arbitrary: fc.nat(20_000) },
      ),
    ),
    { selector: ([key]) => key, maxLength: 400, size: 'max' },
  )
  .map((rows) =>
    rows
      .map(([key, valueBytes]) => [key, key.repeat(Math.ceil(valueBytes / key.length)).slice(0, valueBytes)] as const)
      .sort(([a], [b]) => inOrder(a, b)),
  );

export const modelArbitrary: fc.Arbitrary<Model> = fc
  .uniqueArray(fc.tuple(fc.stringMatching(/^[a-zA-Z_]{1,12}$/), rowsArbitrary), {
    selector: ([name]) => name,
    maxLength: 6,
  })
  .map((buckets) => buckets.sort(([a], [b]) => inOrder(a, b)));
