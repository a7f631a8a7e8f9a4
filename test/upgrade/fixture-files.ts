// The archives in fixtures/, for the tests that read them.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { ExecutionContext } from 'ava';
import { extract } from 'tar-stream';
import { memoryDirectory } from '../harness/rollcall.ts';

const fixtures = join(import.meta.dirname, '../../test/upgrade/fixtures');

export const named = (prefix: string): string[] => readdirSync(fixtures).filter((name) => name.startsWith(prefix));

export async function extracted<T>(
  t: ExecutionContext,
  name: string,
  directory = memoryDirectory(t),
): Promise<{ directory: string; expected: T }> {
  const entries = extract();
  entries.end(gunzipSync(readFileSync(join(fixtures, name))));
  for await (const entry of entries) {
    const path = join(directory, entry.header.name);
    const chunks: Buffer[] = [];
    for await (const chunk of entry) chunks.push(chunk as Buffer);
    if (entry.header.type === 'directory') mkdirSync(path, { recursive: true });
    else writeFileSync(path, Buffer.concat(chunks));
  }
  return { directory, expected: JSON.parse(readFileSync(join(directory, 'expected.json'), 'utf8')) as T };
}
