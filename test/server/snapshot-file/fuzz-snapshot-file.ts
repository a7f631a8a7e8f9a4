// Snapshot files with modified bytes, generated from a seed, are passed to all code that reads such
// files: restore and status. The test runs some thousands; `fuzzSnapshotFile` can be called with
// any number of rounds. Each file must be read, or rejected with one of the errors intended for
// that.

import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import { StartError } from '../../../common/runtime/role.ts';
import { BoltDamaged, BoltReader } from '../../../common/snapshot/bbolt/bolt-reader.ts';
import { encodeRevision, metaKeys } from '../../../common/snapshot/etcd-schema.ts';
import { snapshotStatus } from '../../../common/snapshot/snapshot-status.ts';
import { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { encode } from '../../../common/wire/protobuf/codec.ts';
import { LeaseRow } from '../../../server/commands/generated/commands.ts';
import { readSnapshotFile } from '../../../server/snapshot-file/read-snapshot-file.ts';
import { boltFile } from '../../common/bbolt/bolt-file.ts';
import { MemorySpool } from '../../harness/memory-spool.ts';

const pageBytes = 4096;
/** Numbers that often cause errors in arithmetic. */
const numbers = [0, 1, pageBytes, 0x7fffffff, 0x80000000, 0xffffffff];

const latin1 = (bytes: Buffer): string => bytes.toString('latin1');

async function wholeFile(): Promise<Buffer> {
  const keys = Array.from({ length: 200 }, (_, i): [string, string] => {
    const main = i + 2;
    const kv = { key: Buffer.from(`k${i % 60}`), createRevision: main, modRevision: main, version: 1 };
    if (i % 7 === 0)
      return [latin1(encodeRevision(main, 0, true)), latin1(encode(KeyValue, KeyValue.create({ key: kv.key })))];
    return [
      latin1(encodeRevision(main, 0)),
      latin1(encode(KeyValue, KeyValue.create({ ...kv, value: Buffer.alloc(90, 'v') }))),
    ];
  });
  const lease = latin1(encode(LeaseRow, { id: 7n, ttl: 60, remaining: 0 }));
  const { bytes } = await boltFile([
    ['alarm', []],
    ['auth', [['authEnabled', '\0']]],
    ['key', keys],
    ['lease', [['\0\0\0\0\0\0\0\u0007', lease]]],
    ['meta', [[metaKeys.finishedCompact, latin1(encodeRevision(5, 0))]]],
  ]);
  return bytes;
}

/** Headers and element tables are modified more often than values. */
function mutate(bytes: Buffer, random: Random): void {
  for (let changes = 1 + random.below(5); changes > 0; changes--) {
    const inPage = random.below(2) === 0 ? random.below(96) : random.below(pageBytes - 4);
    const at = random.below(bytes.length / pageBytes) * pageBytes + inPage;
    const kind = random.below(5);
    if (kind < 3) bytes[at] = random.below(256);
    else if (kind === 3) bytes[at]! ^= 1 << random.below(8);
    else bytes.writeUInt32LE(numbers[random.below(numbers.length)]!, at);
  }
}

function isRefusal(error: unknown): boolean {
  if (error instanceof BoltDamaged || error instanceof StartError) return true;
  return error instanceof Error && /cannot (parse revision key|unmarshal value)/.test(error.message);
}

/** Returns how many files were rejected. */
export async function fuzzSnapshotFile(seed: number, rounds: number): Promise<number> {
  const random = seededRandom(seed);
  const whole = await wholeFile();
  let refused = 0;
  for (let round = 0; round < rounds; round++) {
    const bytes = Buffer.from(whole);
    mutate(bytes, random);
    const file = MemorySpool.of(bytes);
    const readers = [
      async () => {
        const reader = await BoltReader.open(file);
        await readSnapshotFile({ file: 'fuzz', reader, write: async () => {}, bumpRevision: 0 });
      },
      () => snapshotStatus(file),
    ];
    for (const read of readers) {
      try {
        await read();
      } catch (error) {
        if (!isRefusal(error)) throw new Error(`seed ${seed}, round ${round}: ${error}`, { cause: error });
        refused++;
      }
    }
  }
  return refused;
}
