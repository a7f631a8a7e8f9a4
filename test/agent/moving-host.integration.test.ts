// A host in its own network namespace: which address it publishes, and what happens when the
// address changes. Needs root and iproute2.

import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ExecutionContext } from 'ava';
import { parseInstance } from '../../registry/records/layouts/key-layout.ts';
import { eventually } from '../harness/eventually.ts';
import { nextName } from '../harness/lan.ts';
import { inTime } from '../harness/next-event.ts';
import { rollcallBin } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';

const ip = (...args: readonly string[]): Buffer => execFileSync('ip', args, { stdio: 'pipe' });

const missing = ((): string | undefined => {
  const name = nextName();
  try {
    ip('netns', 'add', name);
    ip('netns', 'del', name);
    return undefined;
  } catch {
    return 'needs network namespaces (root, iproute2)';
  }
})();
const test = testUnless(missing).serial;

/** Two hosts, `core` and `host`, on one network. Removed with the test. */
class Network {
  readonly #names: Readonly<Record<'core' | 'host', string>>;
  readonly #processes: ChildProcess[] = [];

  constructor(t: ExecutionContext) {
    this.#names = { core: nextName(), host: nextName() };
    const { core, host } = this.#names;
    t.teardown(async () => {
      for (const child of this.#processes.toReversed()) await stopped(child);
      for (const name of [core, host]) ip('netns', 'del', name);
    });
    for (const name of [core, host]) ip('netns', 'add', name);
    for (const name of [core, host]) ip('-n', name, 'link', 'set', 'lo', 'up');
    ip('link', 'add', 'eth0', 'netns', core, 'type', 'veth', 'peer', 'name', 'eth1', 'netns', host);
    ip('-n', core, 'addr', 'add', '10.1.2.1/24', 'dev', 'eth0');
    ip('-n', core, 'link', 'set', 'eth0', 'up');
  }

  onHost(...args: readonly string[]): void {
    ip('-n', this.#names.host, ...args);
  }

  start(where: 'core' | 'host', args: readonly string[]): void {
    const command = ['netns', 'exec', this.#names[where], process.execPath, rollcallBin, ...args];
    this.#processes.push(spawn('ip', command, { stdio: 'ignore' }));
  }

  /** `web 10.1.2.3`, by service. */
  async instances(): Promise<readonly string[]> {
    const get = ['get', '--prefix', '/rollcall/services/', '--endpoints', 'http://10.1.2.1:2379'];
    const command = ['netns', 'exec', this.#names.core, process.execPath, rollcallBin, ...get];
    const { stdout } = await promisify(execFile)('ip', command);
    const lines = stdout.split('\n').filter((line) => line !== '');
    return lines.flatMap((key, index) => {
      if (index % 2 === 1) return [];
      const parsed = parseInstance(key, lines[index + 1]!);
      return 'problem' in parsed ? [parsed.problem] : [`${parsed.instance.service} ${parsed.instance.address}`];
    });
  }
}

async function stopped(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = new Promise((resolve) => child.once('exit', resolve));
  // After SIGKILL, the command of `rollcall run` would stay.
  child.kill('SIGTERM');
  await inTime('the end of a process', exited);
}

test('a host publishes the address that faces the cluster, and moves its services when it gets another', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'rollcall-moving-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  const network = new Network(t);
  // Docker's bridge came up before the network card.
  network.onHost('link', 'add', 'docker0', 'type', 'veth', 'peer', 'name', 'container');
  network.onHost('link', 'set', 'container', 'up');
  network.onHost('addr', 'add', '172.17.0.1/16', 'dev', 'docker0');
  network.onHost('link', 'set', 'docker0', 'up');
  network.onHost('addr', 'add', '10.1.2.3/24', 'dev', 'eth1');
  network.onHost('link', 'set', 'eth1', 'up');
  const endpoint = 'http://10.1.2.1:2379';
  const urls = ['--listen-client-urls', endpoint, '--advertise-client-urls', endpoint];
  network.start('core', ['server', '--data-dir', directory, ...urls]);
  const service = ['--endpoints', endpoint, '--lease-ttl', '60s', '--port', '80'];
  network.start('host', ['run', ...service, '--service', 'own', '--', 'sleep', '1000']);
  network.start('host', ['run', ...service, '--service', 'fixed', '--address', '10.9.9.9', '--', 'sleep', '1000']);
  const holds = (...expected: readonly string[]): Promise<boolean> =>
    eventually(`the registry to hold ${expected}`, async () => `${await network.instances()}` === `${expected}`);
  await holds('fixed 10.9.9.9', 'own 10.1.2.3');
  network.onHost('addr', 'del', '10.1.2.3/24', 'dev', 'eth1');
  network.onHost('addr', 'add', '10.1.2.4/24', 'dev', 'eth1');
  await holds('fixed 10.9.9.9', 'own 10.1.2.4');
  t.pass();
});
