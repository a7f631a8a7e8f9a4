// The versions of Node.js that package.json admits are those with which the program starts.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { execute, rollcallBin } from '../harness/rollcall.ts';

const manifest = readFileSync(join(import.meta.dirname, '../../package.json'), 'utf8');
const { engines } = JSON.parse(manifest) as { readonly engines: { readonly node: string } };

const oldest = engines.node.replace('>=', '');

test('the launcher refuses in words exactly the versions that `engines` excludes', async (t) => {
  for (const version of ['20.19.0', '24.21.0', '26.9.0', '26.14.1', '26.15.0', '27.0.0', '100.0.0']) {
    const pretend = `data:text/javascript,Object.defineProperty(process.versions,'node',{value:'${version}'})`;
    const { code, stderr } = await execute(process.execPath, ['--import', pretend, rollcallBin, '--version']);
    const expected = version.localeCompare(oldest, 'en', { numeric: true }) >= 0 ? [0, false] : [1, true];
    t.deepEqual([code, stderr.startsWith('rollcall: needs Node.js')], expected, version);
  }
});
