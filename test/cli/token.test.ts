import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { AccessTokens, readTokenLines } from '../../common/port/serve/access-tokens.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { runToEnd } from './verb-run.ts';

test('new tokens are printed once, and the file has only their digests', async (t) => {
  const path = join(temporaryDirectory(t), 'tokens');
  const writer = await runToEnd(['token', 'create', path, '--name', 'deploy']);
  t.deepEqual([writer.exitCode, writer.stderr], [0, '']);
  t.regex(writer.stdout, /^[0-9a-f]{32}\n$/);
  const reader = await runToEnd(['token', 'create', '--read', path]);
  const text = await readFile(path, 'utf8');
  t.regex(text, /^write sha256:[0-9a-f]{64} deploy\nread sha256:[0-9a-f]{64}\n$/);
  const tokens = new AccessTokens(readTokenLines(text));
  t.is(tokens.scopeOf(writer.stdout.trim()), 'write');
  t.is(tokens.scopeOf(reader.stdout.trim()), 'read');
});

test('a file keeps its mode and its last line; one with a mistake is left alone', async (t) => {
  const path = join(temporaryDirectory(t), 'tokens');
  await writeFile(path, 'write a-token-of-consul', { mode: 0o640 });
  t.is((await runToEnd(['token', 'create', path])).exitCode, 0);
  t.regex(await readFile(path, 'utf8'), /^write a-token-of-consul\nwrite sha256:\w+\n$/);
  t.is((await stat(path)).mode & 0o777, 0o640);
  await writeFile(path, 'nonsense\n');
  const { exitCode, stderr } = await runToEnd(['token', 'create', path]);
  t.deepEqual([exitCode, stderr], [1, `Error: ${path}: line 1: expected "read TOKEN" or "write TOKEN"\n`]);
  t.is(await readFile(path, 'utf8'), 'nonsense\n');
});
