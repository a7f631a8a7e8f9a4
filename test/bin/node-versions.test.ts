// The versions of Node.js that package.json admits are those with which the program starts.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { execute, rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';

const manifest = readFileSync(join(import.meta.dirname, '../../../package.json'), 'utf8');
const { engines } = JSON.parse(manifest) as { readonly engines: { readonly node: string } };

/** Knows the forms `^A.B` and `>=A.B`. */
function isAdmitted(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return engines.node.split(' || ').some((range) => {
    const [, kind, firstMajor, firstMinor] = /^(\^|>=)(\d+)\.(\d+)$/.exec(range)!;
    return major === Number(firstMajor) ? minor >= Number(firstMinor) : kind === '>=' && major > Number(firstMajor);
  });
}

test('the launcher refuses in words exactly the versions that `engines` excludes', async (t) => {
  for (const version of ['18.20.8', '20.18.3', '20.19.0', '21.7.3', '22.1.0', '22.2.0', '23.0.0', '30.0.0']) {
    const pretend = `data:text/javascript,Object.defineProperty(process.versions,'node',{value:'${version}'})`;
    const { code, stderr } = await execute(process.execPath, ['--import', pretend, rollcallBin, '--version']);
    const expected = isAdmitted(version) ? [0, false] : [1, true];
    t.deepEqual([code, stderr.startsWith('rollcall: needs Node.js')], expected, version);
  }
});

const flag = '--no-experimental-require-module';

testUnless(process.allowedNodeEnvironmentFlags.has(flag) ? undefined : `needs ${flag}`)(
  'an HCL file is read by a Node.js that cannot require an ES module',
  async (t) => {
    const file = join(temporaryDirectory(t), 'web.hcl');
    writeFileSync(file, 'service {\n  name = "web"\n  port = 80\n}\n');
    const { code, stderr, stdout } = await execute(process.execPath, [flag, rollcallBin, 'validate', file]);
    t.is(code, 0, stdout + stderr);
  },
);
