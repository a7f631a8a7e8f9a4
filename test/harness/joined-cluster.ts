// A cluster whose machines are real processes that were started with --init and --join, on loopback
// ports of their own.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { readClientTls } from '../../common/tls/client-tls.ts';
import { PutRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { eventually } from './eventually.ts';
import { freePorts } from './free-ports.ts';
import { memoryDirectory, type Running, rollcallBin, type Scope, spawnProgram, startRollcall } from './rollcall.ts';

export const call = () => outgoingCall({ timeoutMs: 30_000, peer: 'test' });

export class Machine {
  readonly #scope: Scope;
  readonly directory: string;
  /** `host:port` of a core node's clients, or of a host's agent. */
  readonly endpoint: string;
  readonly args: readonly string[];
  process!: Running;
  /** The bin/rollcall of its next start. */
  bin = rollcallBin;

  constructor(scope: Scope, directory: string, endpoint: string, args: readonly string[]) {
    this.#scope = scope;
    this.directory = directory;
    this.endpoint = endpoint;
    this.args = [...args, `--data-dir=${directory}`];
  }

  async start(...more: string[]): Promise<this> {
    this.process = await startRollcall(this.#scope, [...this.args, ...more], { bin: this.bin });
    return this;
  }

  spawn(...more: string[]): Running {
    this.process = spawnProgram(this.#scope, [process.execPath, this.bin, ...this.args, ...more]);
    return this.process;
  }

  /** The output of a start that fails. */
  async refusal(...more: string[]): Promise<string> {
    const running = this.spawn(...more);
    await eventually(
      () => `the start fails:\n${running.output()}`,
      () => running.child.exitCode !== null && running.child.exitCode > 0,
    );
    await running.ended;
    return running.output();
  }

  file(name: string): string {
    return readFileSync(join(this.directory, name), 'utf8');
  }

  async logs(pattern: RegExp): Promise<void> {
    await eventually(
      () => `${pattern} in:\n${this.process.output()}`,
      () => pattern.test(this.process.output()),
    );
  }

  /** The flags of client commands, from `admin.env` or `client.env`. */
  flags(name = 'admin.env'): string[] {
    const { variables } = readEnvironmentFile(this.file(name));
    return Object.entries(variables).map(([variable, value]) => `--${variable.slice(9).toLowerCase()}=${value}`);
  }

  /** Runs a client command as root. Rejects if it fails. */
  async run(...argv: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await runToEnd([
      ...this.flags(),
      '--command-timeout=30s',
      '--dial-timeout=20s',
      ...argv,
    ]);
    if (exitCode !== 0) throw new Error(`${argv.join(' ')}: ${stderr}${stdout}`);
    return stdout;
  }

  async token(...flags: string[]): Promise<string> {
    return `--join=${(await this.run('join-token', 'create', ...flags)).trim()}`;
  }

  async register(Name: string): Promise<void> {
    const url = `http://${this.endpoint}/v1/agent/service/register`;
    const response = await fetch(url, { method: 'PUT', body: JSON.stringify({ Name, Port: 80 }) });
    if (!response.ok) throw new Error(await response.text());
  }

  async readiness(): Promise<string> {
    return (await fetch(`http://${this.endpoint}/readyz`)).text();
  }

  /** Waits until the cluster has exactly these instances, each as `SERVICE/NODE`. */
  async hasInstances(...expected: string[]): Promise<void> {
    let found = '';
    await eventually(
      () => `the instances ${expected}, not ${found}`,
      async () => {
        const keys = await this.run('get', '--prefix', '--keys-only', '/rollcall/services/');
        found = [...keys.matchAll(/services\/([^~]+)~/g)].map(([, name]) => name).join();
        return found === expected.join();
      },
    );
  }

  /** Waits until changes are recorded. The history of a new cluster begins with its first keeper. */
  async hasJournal(): Promise<void> {
    await eventually('the journal begins', async () =>
      (await this.run('get', '--prefix', '--keys-only', '/rollcall/journal/')).includes('/rollcall/journal/'),
    );
  }

  /** A client with the files in `tls` whose names have this prefix. */
  client(endpoints: readonly string[], prefix = ''): ClusterClient {
    const path = (name: string): string => join(this.directory, 'tls', name);
    const files = { cacert: path('ca.pem'), cert: path(`${prefix}cert.pem`), key: path(`${prefix}key.pem`) };
    const tls = readClientTls({ ...files, insecureSkipTlsVerify: false });
    const parts = { clock: realClock, random: systemRandom, log: silentLogger };
    const client = networkClient({ ...parts, endpoints, tls, follow: true, connectTimeoutMs: 10_000 });
    this.#scope.teardown(() => client.close());
    return client;
  }
}

export async function coreNode(t: Scope, name: string, scheme = 'https'): Promise<Machine> {
  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  return new Machine(t, memoryDirectory(t), client!, [
    ...['server', `--name=${name}`, '--bcrypt-cost=4', '--election-timeout=2s'],
    ...[`--listen-client-urls=${scheme}://${client}`, `--advertise-client-urls=${scheme}://${client}`],
    ...[`--listen-peer-urls=${scheme}://${peer}`, `--initial-advertise-peer-urls=${scheme}://${peer}`],
  ]);
}

export async function hostNode(t: Scope, node: string): Promise<Machine> {
  const api = `127.0.0.1:${(await freePorts(1))[0]}`;
  const parts = ['--dns-listen=127.0.0.1:0', '--proxy=false', '--advertise=127.0.0.1'];
  return new Machine(t, memoryDirectory(t), api, ['host', `--node=${node}`, `--http-addr=${api}`, ...parts]);
}

export async function foundCluster(t: Scope, size: number, ...flags: string[]): Promise<[Machine, ...Machine[]]> {
  const first = await (await coreNode(t, 'core-1')).start('--init', ...flags);
  const token = size === 1 ? '' : await first.token('--core');
  const others = Array.from({ length: size - 1 }, async (_, i) => (await coreNode(t, `core-${i + 2}`)).start(token));
  return [first, ...(await Promise.all(others))];
}

/** Writes and reads until it is stopped, each time on a new connection too. */
export function steadyLoad(t: Scope, admin: Machine): { stop(): Promise<{ done: number; failures: string[] }> } {
  const outcome = { done: 0, failures: [] as string[] };
  const client = admin.client([`https://${admin.endpoint}`], 'root-');
  const key = Buffer.from('load');
  let isOver = false;
  const running = (async () => {
    for (; !isOver; outcome.done++) {
      try {
        await client.put(PutRequest.create({ key }), call());
        await client.range(RangeRequest.create({ key }), call());
        await admin.run('get', 'load');
      } catch (error) {
        outcome.failures.push(String(error));
      }
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
  })();
  const stop = async () => {
    isOver = true;
    await running;
    return outcome;
  };
  t.teardown(async () => void (await stop()));
  return { stop };
}
