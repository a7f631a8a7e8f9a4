import { mkdir, mkdtemp, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { DurableMap } from '../../../../common/runtime/disk/durable-map.ts';
import { realDisk } from '../../../../common/runtime/disk/real-disk.ts';
import { systemRandom } from '../../../../common/runtime/system-random.ts';

async function directory(t: ExecutionContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'rollcall-map-'));
  t.teardown(() => rm(path, { recursive: true, force: true }));
  return path;
}

async function opened(t: ExecutionContext, path: string): Promise<DurableMap> {
  const map = await DurableMap.open({ path, disk: realDisk, random: systemRandom });
  t.teardown(() => map.close());
  return map;
}

test('changes of one key take effect in order, also if they share a write', async (t) => {
  const path = join(await directory(t), 'map.log');
  const map = await opened(t, path);
  await Promise.all([
    ...['1', '2', undefined, '3'].map((value) => map.set('a', value)),
    ...['1', undefined].map((value) => map.set('b', value)),
  ]);
  t.deepEqual([...map.entries], [['a', '3']]);
  t.deepEqual([...(await opened(t, path)).entries], [['a', '3']]);
});

test('at every place where a crash may cut a write, all acknowledged changes are there', async (t) => {
  const path = join(await directory(t), 'map.log');
  const map = await opened(t, path);
  const ends: number[] = [];
  for (const key of ['a', 'b', 'c']) {
    await map.set(key, `value of ${key}\n“${key}”`);
    ends.push((await readFile(path, 'latin1')).indexOf('\0'));
  }
  const whole = await readFile(path);
  for (let length = ends[0]!; length <= ends[2]!; length++) {
    const cut = Buffer.from(whole);
    cut.fill(0, length);
    await writeFile(path, cut);
    const { entries, damagedLines } = await DurableMap.open({ path, disk: realDisk, random: systemRandom }).then(
      async (again) => {
        await again.close();
        return again;
      },
    );
    t.is(entries.size, ends.filter((end) => end <= length).length, `cut at ${length}`);
    t.deepEqual(damagedLines, []);
  }
});

test('parts of a change that failed never take effect, whatever is written after them', async (t) => {
  const path = join(await directory(t), 'map.log');
  const map = await opened(t, path);
  await map.set('a', 'x');
  const before = await readFile(path);
  await map.set('b', 'refused');
  await map.set('c', 'refused, and longer than what follows');
  const after = await readFile(path);
  // As if both had failed after they reached the disk: the next change replaces the first of them.
  await writeFile(path, before);
  const again = await opened(t, path);
  await again.set('a', undefined);
  await again.set('a', 'y');
  const mixed = Buffer.from(after);
  const written = (await readFile(path)).subarray(0, (await readFile(path, 'latin1')).indexOf('\0'));
  written.copy(mixed);
  await writeFile(path, mixed);
  const { entries } = await opened(t, path);
  t.false(entries.has('c'));
});

test('a damaged line in the middle is reported, and costs only its own change', async (t) => {
  const path = join(await directory(t), 'map.log');
  const map = await opened(t, path);
  for (const key of ['a', 'b', 'c']) await map.set(key, key);
  const text = await readFile(path, 'latin1');
  await writeFile(path, text.replace('"b"', '"B"'), 'latin1');
  const { entries, damagedLines } = await opened(t, path);
  t.deepEqual([[...entries.keys()], damagedLines], [['a', 'c'], [2]]);
});

test('old changes do not fill the disk', async (t) => {
  const path = join(await directory(t), 'map.log');
  const map = await opened(t, path);
  const value = 'x'.repeat(10_000);
  for (let round = 0; round < 20; round++) {
    await Promise.all(Array.from({ length: 25 }, (_, index) => map.set(String(index), `${round}${value}`)));
  }
  t.true((await stat(path)).size < 2_500_000, String((await stat(path)).size));
  const again = await opened(t, path);
  t.is(again.entries.size, 25);
  t.true([...again.entries.values()].every((each) => each === `19${value}`));
});

test('a change that follows a rewrite of the file is not lost', async (t) => {
  const path = join(await directory(t), 'map.log');
  const map = await opened(t, path);
  const value = 'x'.repeat(30_000);
  for (let round = 0; round < 100; round++) {
    const key = String(round % 3);
    await map.set(key, `${round}${value}`);
    const again = await DurableMap.open({ path, disk: realDisk, random: systemRandom });
    await again.close();
    t.true(again.entries.get(key)?.startsWith(`${round}x`), `round ${round}`);
    t.is(again.version, map.version);
  }
});

test('a file that was cut anywhere says so if it may have lost a change', async (t) => {
  const folder = await directory(t);
  const path = join(folder, 'map.log');
  const map = await opened(t, path);
  for (const key of ['a', 'b', 'c']) await map.set(key, key);
  await map.set('a', undefined);
  const whole = await readFile(path);
  const end = whole.indexOf(0);
  for (let length = 1; length <= end + 1; length++) {
    const cut = join(folder, `cut-${length}`);
    await writeFile(cut, whole.subarray(0, length));
    const { entries, isCut } = await DurableMap.open({ path: cut, disk: realDisk, random: systemRandom }).then(
      async (again) => {
        await again.close();
        return again;
      },
    );
    t.is(isCut, length <= end, `cut at ${length}`);
    if (!isCut) t.deepEqual([...entries.keys()], ['b', 'c']);
  }
});

test('a removal by another process that has the file stays one', async (t) => {
  const path = join(await directory(t), 'map.log');
  const first = await opened(t, path);
  await first.set('a', '1');
  const second = await opened(t, path);
  await second.set('a', undefined);
  await first.set('b', '1');
  t.deepEqual([...(await opened(t, path)).entries.keys()], ['b']);
});

test('a file that cannot be written is read; changes fail with the reason until it can', async (t) => {
  const folder = await directory(t);
  const path = join(folder, 'map.log');
  await (await opened(t, path)).set('a', '1');
  // Root may write to any file, but not to a directory.
  const text = await readFile(path);
  const map = await opened(t, path);
  await map.close();
  await rm(path);
  await mkdir(path);
  await t.throwsAsync(map.set('b', '1'), { message: /EISDIR/ });
  t.deepEqual([...map.entries], [['a', '1']]);
  await rm(path, { recursive: true });
  await writeFile(path, text);
  await truncate(path, text.length);
  await map.set('b', '1');
  t.deepEqual([...(await opened(t, path)).entries.keys()], ['a', 'b']);
});

test('two processes with one file lose nothing, and neither does one whose file is deleted', async (t) => {
  const path = join(await directory(t), 'map.log');
  const [first, second] = [await opened(t, path), await opened(t, path)];
  await first.set('a', '1');
  await second.set('b', '1');
  await first.set('c', '1');
  await second.set('a', undefined);
  const keys = async (): Promise<unknown> => [...(await opened(t, path)).entries.keys()].sort();
  t.deepEqual(await keys(), ['b', 'c']);
  await rm(path);
  await second.check();
  t.deepEqual(await keys(), ['b', 'c']);
  await first.set('d', '1');
  t.true(((await keys()) as string[]).includes('d'));
});

test('a key that this process has removed does not count as lost', async (t) => {
  const map = await opened(t, join(await directory(t), 'map.log'));
  await map.set('a', '1');
  await map.set('a', undefined);
  t.true(map.hasRemoved('a'));
  await map.set('a', '2');
  t.false(map.hasRemoved('a'));
});
