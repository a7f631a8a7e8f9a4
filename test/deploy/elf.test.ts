import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripped } from '../../deploy/package/elf.ts';
import { execute, temporaryDirectory } from '../harness/rollcall.ts';
import { missingTools, testUnless } from '../harness/tools.ts';

const binding = join(
  import.meta.dirname,
  `../../node_modules/rocksdb/prebuilds/linux-${process.arch}/rocksdb-native.node`,
);
const missing = process.platform === 'linux' ? await missingTools('ldd') : 'needs Linux';

testUnless(missing)('a stripped library is smaller, and the loader still reads it', async (t) => {
  const needed = async (file: Buffer): Promise<string[]> => {
    const path = join(temporaryDirectory(t), 'binding.node');
    writeFileSync(path, file, { mode: 0o755 });
    const { stdout } = await execute('ldd', [path]);
    return stdout.split('\n').map((line) => line.trim().split(' ')[0]!);
  };
  const original = readFileSync(binding);
  const smaller = stripped(original);
  t.true(smaller.length < original.length);
  t.true((await needed(original)).includes('libstdc++.so.6'));
  t.deepEqual(await needed(smaller), await needed(original));
  t.throws(() => stripped(Buffer.from('#!/bin/sh\n')), { message: /not a 64-bit ELF/ });
});
