// No regular expression in the source may take more than linear time. Which of them see outside
// input changes with every caller, so all are checked. recheck proves it, or finds a slow input.
// That takes most of a minute, so `npm test` leaves out the expressions whose digests are in linear-patterns.txt.

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { parse } from 'acorn';
import { simple } from 'acorn-walk';
import test from 'ava';
import { check } from 'recheck';
import { isQuick, missingTools, testUnless } from './harness/tools.ts';

const root = join(import.meta.dirname, '..');
/** They run only on our own files, or in a browser. */
const others = new Set(['deploy', 'docs', 'node_modules', 'test']);

function sources(): string[] {
  const folders = readdirSync(root, { withFileTypes: true }).filter(
    (entry) => entry.isDirectory() && !others.has(entry.name) && !/^(?:\.|dist)/.test(entry.name),
  );
  return folders.flatMap(({ name }) =>
    readdirSync(join(root, name), { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts') && !path.endsWith('.d.ts') && !path.startsWith('page/'))
      .map((path) => join(name, path)),
  );
}

/**
 * By default, recheck takes an input for an attack if a match lasts a second, which any match can on a
 * busy machine. Without these timeouts, it counts steps.
 */
const limits = { timeout: 60_000, seedingTimeout: null, incubationTimeout: null, attackTimeout: null };

const listPath = join(root, 'test/linear-patterns.txt');
const listed = new Set(isQuick ? readFileSync(listPath, 'utf8').match(/\w+/g) : []);
/** More new expressions than these would slow `npm test` down. */
const unlistedMax = 60;

/** By digest. Many patterns stand in several files. */
const verdicts = new Map<string, Awaited<ReturnType<typeof check>>>();

async function slowOnes(file: string, code: string): Promise<string[]> {
  const literals: { pattern: string; flags: string }[] = [];
  simple(parse(code, { ecmaVersion: 'latest', sourceType: 'module' }), {
    Literal({ regex }) {
      if (regex !== undefined && /[*+{]/.test(regex.pattern)) literals.push(regex);
    },
  });
  const slow: string[] = [];
  for (const { pattern, flags } of literals) {
    const digest = createHash('sha256').update(`${pattern}/${flags}`).digest('hex').slice(0, 12);
    if (listed.has(digest)) continue;
    const verdict = verdicts.get(digest) ?? (await check(pattern, flags, limits));
    verdicts.set(digest, verdict);
    if (verdict.status === 'vulnerable') slow.push(`${file}: /${pattern}/: ${verdict.attack.pattern}`);
  }
  return slow;
}

test.serial('every regular expression takes linear time', async (t) => {
  const slow: string[] = [];
  for (const file of sources()) {
    t.timeout(240_000);
    slow.push(...(await slowOnes(file, stripTypeScriptTypes(readFileSync(join(root, file), 'utf8')))));
  }
  t.deepEqual(slow, []);
  if (process.env.ROLLCALL_WRITE_PATTERNS) writeFileSync(listPath, `${[...verdicts.keys()].sort().join('\n')}\n`);
  if (isQuick) t.true(verdicts.size <= unlistedMax, 'run this file with ROLLCALL_WRITE_PATTERNS=1');
});

testUnless(missingTools())('exponential and quadratic ones are found', async (t) => {
  t.is((await slowOnes('a.ts', String.raw`[/"(?:[^"\\]+|\\.)*"/, /0+$/, /(?<!0)0+$/]`)).length, 2);
  // Recheck has no proof for a pattern with a lookbehind, and searches for a slow input.
  t.is((await slowOnes('a.ts', '/(?<!a)0+$/')).length, 1);
});
