// Which versions the tests accept of programs that have left their open-source licence. Every test
// asks installed.ts for its programs, so no test can use another version from a developer's PATH.

import { spawnSync } from 'node:child_process';

interface Accepted {
  /** Makes the program print its version. */
  readonly argument: string;
  readonly firstLine: RegExp;
  readonly advice: string;
}

// HashiCorp has also relicensed the last patch releases of older lines, and marks its commercial builds with `+ent`.
const accepted: Readonly<Record<string, Accepted>> = {
  consul: {
    argument: 'version',
    firstLine: /^Consul v1\.14\.\d+(?![\d+])/,
    advice: 'run .ci/build-consul for Consul 1.14.5',
  },
  nomad: {
    argument: 'version',
    firstLine: /^Nomad v1\.6\.[0-3](?![\d+])/,
    advice: 'run ".ci/run programs" for Nomad 1.6.3',
  },
  vault: {
    argument: 'version',
    firstLine: /^Vault v1\.(1\.\d|14\.[0-8])(?![\d+])/,
    advice: 'run ".ci/run programs" for Vault 1.1.3',
  },
  // Redis 7.4 has no open-source licence. Redis 8 has one again, and Valkey has kept it.
  'redis-server': {
    argument: '--version',
    firstLine: /^(?!Redis server v=7\.[3-9]\.)(\w+ server|Server) v=\d/,
    advice: "install Debian's redis-server",
  },
};

const checked = new Set<string>();

/** Throws unless the tests may use `program`, which is the file or command `path`. */
export function refuseOtherVersion(program: string, path: string): void {
  const rule = accepted[program];
  if (rule === undefined || checked.has(path)) return;
  // Without the variable, HashiCorp's programs may ask the internet for a newer version.
  const env = { ...process.env, CHECKPOINT_DISABLE: '1' };
  const { error, stdout } = spawnSync(path, [rule.argument], { encoding: 'utf8', env, timeout: 60_000 });
  const version = error?.message ?? stdout.split('\n')[0]!;
  if (!rule.firstLine.test(version)) {
    throw new Error(
      `the tests use only versions that are known to be open source, but ${path} says "${version}"; ` +
        `${rule.advice}, and put it first on PATH`,
    );
  }
  checked.add(path);
}
