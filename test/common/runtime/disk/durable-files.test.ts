import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import {
  ensureDirectory,
  makeDirectory,
  removeFile,
  replaceFile,
} from '../../../../common/runtime/disk/durable-files.ts';

async function directory(t: ExecutionContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'rollcall-files-'));
  t.teardown(() => rm(path, { recursive: true, force: true }));
  return path;
}

test('a file is replaced as a whole and leaves nothing beside it', async (t) => {
  const path = join(await directory(t), 'x.json');
  await replaceFile(path, 'old');
  await writeFile(`${path}.tmp`, 'left by a crash');
  await replaceFile(path, 'new');
  t.is(await readFile(path, 'utf8'), 'new');
  t.deepEqual(await readdir(join(path, '..')), ['x.json']);
});

test('missing parents of a directory are created, and a file system that refuses ends in an error', async (t) => {
  const path = join(await directory(t), 'a', 'b', 'c');
  await makeDirectory(path);
  await makeDirectory(path);
  t.is((await stat(join(path, '..'))).mode & 0o777, 0o700);
  t.deepEqual(await readdir(path), []);
  await writeFile(join(path, 'file'), '');
  await t.throwsAsync(makeDirectory(join(path, 'file')), { code: 'EEXIST' });
  await t.throwsAsync(makeDirectory(join(path, 'file', 'x')), { code: 'EEXIST' });
  if (process.platform === 'linux') await t.throwsAsync(makeDirectory('/proc/rollcall'), { code: 'ENOENT' });
});

test('a file that is removed may be missing', async (t) => {
  const path = join(await directory(t), 'x.json');
  await replaceFile(path, 'text');
  await removeFile(path);
  await removeFile(path);
  t.deepEqual(await readdir(join(path, '..')), []);
});

test('a directory that cannot be written to is named in the error', async (t) => {
  const path = join(await directory(t), 'file');
  await writeFile(path, '');
  await t.throwsAsync(ensureDirectory(path), {
    name: 'DirectoryNotWritable',
    message: new RegExp(`the directory ${path} `),
  });
});
