// Scripts that only print a version take the place of the programs, which the tests must not have.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { refuseOtherVersion } from './open-source-versions.ts';
import { temporaryDirectory } from './rollcall.ts';

function check(t: ExecutionContext, program: string, version: string): void {
  const path = join(temporaryDirectory(t), program);
  writeFileSync(path, `#!/bin/sh\necho '${version}'\n`, { mode: 0o755 });
  refuseOtherVersion(program, path);
}

test('versions that are not open source are refused, with the way to get another', (t) => {
  const versions = {
    consul: ['Consul v1.17.0', 'Consul v1.14.10+ent'],
    nomad: ['Nomad v1.7.0', 'Nomad v1.6.10', 'Nomad v1.6.3+ent', 'Nomad v1.11.3', ''],
    vault: ['Vault v1.15.0', 'Vault v1.14.10', 'Vault v1.19.0 (abc)', 'Vault v2.0.1'],
    'redis-server': ['Redis server v=7.4.2 sha=0'],
  };
  for (const [program, lines] of Object.entries(versions)) {
    for (const line of lines) t.throws(() => check(t, program, line), { message: /open source.*first on PATH/ }, line);
  }
});

test('the versions that .ci/run pins are accepted, and so are those of Debian', (t) => {
  const script = readFileSync(join(import.meta.dirname, '../../.ci/run'), 'utf8');
  const pinned = (name: string) => new RegExp(` ${name}==v?([\\d.]+)`).exec(script)?.[1];
  t.notThrows(() => check(t, 'nomad', `Nomad v${pinned('nomad')}`));
  t.notThrows(() => check(t, 'vault', `Vault v${pinned('vault')}`));
  for (const version of ['7.0.15', '8.0.2']) t.notThrows(() => check(t, 'redis-server', `Redis server v=${version}`));
});
