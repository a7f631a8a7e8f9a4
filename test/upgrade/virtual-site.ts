// A core node and a host of any build since 0.4.0, with virtual addresses and enforced ACLs. They run on
// an isolated machine, which is new each time, as after a reboot: only the data directories remain.

import { join } from 'node:path';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine } from '../harness/isolated-machine.ts';
import { type Running, type Scope, serverArgs } from '../harness/rollcall.ts';
import { range } from '../virtual/virtual-world.ts';

/** The file `expected.json` of a fixture with virtual addresses. */
export interface VirtualExpected {
  /** By name, without the domain. */
  readonly addresses: Readonly<Record<string, string>>;
  /** The secret of a token from a login. It never expires. */
  readonly login: string;
  /** What `loginRights` answered. */
  readonly rights: unknown;
}

/** The ports of the instances, and the port to which each virtual name leads. */
export const ports = { primary: 7001, admin: 7002, cache: 7003 } as const;
export const virtualNames: Readonly<Record<string, number>> = {
  'db.virtual': ports.primary,
  'primary.db.virtual': ports.primary,
  'db.virtual.admin.port': ports.admin,
  'a.db.instance.virtual': ports.primary,
  'writer.query.virtual': ports.primary,
  'cache.virtual': ports.cache,
};

export class VirtualSite {
  readonly machine: IsolatedMachine;
  readonly #bin: string;
  readonly #directory: string;

  private constructor(machine: IsolatedMachine, bin: string, directory: string) {
    this.machine = machine;
    this.#bin = bin;
    this.#directory = directory;
  }

  /** Sets the machine up, and starts nothing. */
  static async at(t: Scope, { bin, directory }: { bin: string; directory: string }): Promise<VirtualSite> {
    const site = new VirtualSite(await IsolatedMachine.create(t), bin, directory);
    await site.run('virtual', 'setup', `--range=${range}`);
    return site;
  }

  startCore(): Promise<Running> {
    return this.#start(serverArgs(join(this.#directory, 'server'), { client: 2379, peer: 2380 }));
  }

  startHost(): Promise<Running> {
    const own = ['--node=host-a', '--advertise=127.0.0.1', `--data-dir=${join(this.#directory, 'host')}`];
    return this.#start(['host', ...own, `--virtual-range=${range}`, '--dns-listen=127.0.0.1:53']);
  }

  /** Runs a command, and resolves with its output. Rejects if it fails. */
  async run(...args: readonly string[]): Promise<string> {
    const { code, stderr, stdout } = await this.machine.run([process.execPath, this.#bin, ...args]);
    if (code !== 0) throw new Error(`${args.join(' ')}: ${stderr}`);
    return stdout.trim();
  }

  /** Calls the host's API. `line`: `GET /v1/query`. */
  async request(line: string, token: string, body?: unknown): Promise<{ status: number; text: string }> {
    const [method = '', path = ''] = line.split(' ');
    const data = body === undefined ? [] : ['-d', JSON.stringify(body)];
    const flags = ['-s', '-w', '%{http_code}', '-X', method, '-H', `x-consul-token: ${token}`, ...data];
    const { stdout } = await this.machine.run(['curl', ...flags, `127.0.0.1:8500${path}`]);
    return { status: Number(stdout.slice(-3)), text: stdout.slice(0, -3) };
  }

  /** Repeats a call until it succeeds, and resolves with its JSON. */
  answered<T>(line: string, token: string, body?: unknown): Promise<T> {
    return eventually(line, async () => {
      const { status, text } = await this.request(line, token, body);
      if (status !== 200) throw new Error(`${status} ${text}`);
      return JSON.parse(text);
    });
  }

  /** Reads the token of a login, and tries what its service identity and its role allow, and what they do not. */
  async loginRights(token: string): Promise<unknown> {
    const self = await this.answered('GET /v1/acl/token/self', token);
    const status = async (line: string, body?: unknown): Promise<number> =>
      (await this.request(line, token, body)).status;
    const register = (Name: string): Promise<number> => status('PUT /v1/agent/service/register', { Name, Port: 80 });
    return {
      self,
      services: { web: await register('web'), db: await register('db') },
      keys: { app: await status('PUT /v1/kv/app/color', 'blue'), other: await status('PUT /v1/kv/other', 'x') },
    };
  }

  async #start(args: readonly string[]): Promise<Running> {
    const running = this.machine.start([process.execPath, this.#bin, ...args]);
    await running.waitFor('ready');
    return running;
  }
}
