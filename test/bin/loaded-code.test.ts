// Which code a command pays for. V8's coverage says which files a process has read.

import { chmodSync, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, rollcallBin, serverArgs, spawnProgram, startRollcall } from '../harness/rollcall.ts';

test('get and service resolve load about a megabyte, and none of the larger modules of Node.js', async (t) => {
  const [client, peer] = await freePorts(2);
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  for (const [command, bytesMax] of [
    ['get a', 800_000],
    ['service resolve web', 1_050_000],
  ]) {
    const coverage = memoryDirectory(t);
    const argv = [process.execPath, rollcallBin, `--endpoints=127.0.0.1:${client}`, ...command.split(' ')];
    await spawnProgram(t, argv, { NODE_V8_COVERAGE: coverage }).ended;
    const urls = JSON.parse(readFileSync(join(coverage, readdirSync(coverage)[0]), 'utf8')).result.map((it) => it.url);
    const sizes = urls.filter((url) => url.includes('/program/')).map((url) => statSync(fileURLToPath(url)).size);
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    t.true(bytes > 0 && bytes < bytesMax, `${command} loads ${bytes} bytes`);
    t.deepEqual(
      urls.filter((url) => /^node:(http|http2|tls|zlib|child_process)$/.test(url)),
      [],
    );
  }
});

test('compiled code is kept only in a home that others cannot write', async (t) => {
  for (const [mode, isKept] of [
    [0o700, true],
    [0o777, false],
  ]) {
    const HOME = memoryDirectory(t);
    chmodSync(HOME, mode);
    await spawnProgram(t, [process.execPath, rollcallBin, '--version'], {
      HOME,
      XDG_CACHE_HOME: '',
      NODE_COMPILE_CACHE: '',
    }).ended;
    t.is(existsSync(join(HOME, '.cache/rollcall/code')), isKept);
  }
});
