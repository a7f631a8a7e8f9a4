// The four roles of any build of Rollcall on one directory, with the flags that all releases have.

import { join } from 'node:path';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, type Output, type Running, type Scope, serverArgs, spawnProgram } from '../harness/rollcall.ts';

export type Role = 'server' | 'agent' | 'dns' | 'proxy';
type Port = Role | 'peer' | 'dnsMetrics' | 'services';

export interface Answer {
  readonly status: number;
  readonly text: string;
  /** Undefined if the text is not JSON. */
  readonly json: unknown;
}

export interface Row {
  readonly key: string;
  readonly value?: string;
}

export const base64 = (text: string): string => Buffer.from(text).toString('base64');
export const plain = (text = ''): string => Buffer.from(text, 'base64').toString();

export function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export class Installation {
  readonly #t: Scope;
  readonly #bin: string;
  readonly directory: string;
  readonly ports: Readonly<Record<Port, number>>;
  /** Once it is set, every role and call is root's. */
  rootPassword: string | undefined;
  #login: Record<string, string> | undefined;

  private constructor(t: Scope, bin: string, directory: string, ports: Readonly<Record<Port, number>>) {
    this.#t = t;
    this.#bin = bin;
    this.directory = directory;
    this.ports = ports;
  }

  /** Starts nothing. Each role has its data in the folder of its name. */
  static async at(t: Scope, { bin, directory }: { bin: string; directory: string }): Promise<Installation> {
    const names = ['server', 'agent', 'dns', 'proxy', 'peer', 'dnsMetrics', 'services'];
    const free = await freePorts(names.length);
    const ports = Object.fromEntries(names.map((name, index) => [name, free[index]!])) as Record<Port, number>;
    return new Installation(t, bin, directory, ports);
  }

  address(port: Port): string {
    return `127.0.0.1:${this.ports[port]}`;
  }

  get #cluster(): string[] {
    const user = this.rootPassword === undefined ? [] : [`--user=root:${this.rootPassword}`];
    return [`--endpoints=http://${this.address('server')}`, ...user];
  }

  /** DNS responder and proxy get a data directory only by `flags`: the first release has none. */
  spawn(role: Role, ...flags: readonly string[]): Running {
    const data = join(this.directory, role);
    const identity = ['--node=host-a', '--advertise=127.0.0.1'];
    const own = {
      server: serverArgs(data, { client: this.ports.server, peer: this.ports.peer }),
      agent: ['agent', ...this.#cluster, `--http-addr=${this.address('agent')}`, `--data-dir=${data}`, ...identity],
      dns: ['dns', ...this.#cluster, `--listen=${this.address('dns')}`],
      proxy: ['proxy', ...this.#cluster, `--listen-addr=${this.address('proxy')}`],
    };
    return spawnProgram(this.#t, [process.execPath, this.#bin, ...own[role], ...flags]);
  }

  async start(role: Role, ...flags: readonly string[]): Promise<Running> {
    const running = this.spawn(role, ...flags);
    await running.waitFor('ready');
    if (role !== 'dns') {
      await eventually(`${role} is ready`, async () => (await this.request(role, 'GET /readyz')).status === 200);
    }
    return running;
  }

  run(...args: readonly string[]): Promise<Output> {
    return execute(process.execPath, [this.#bin, ...args]);
  }

  /** A client command on the cluster. */
  cli(...args: readonly string[]): Promise<Output> {
    return this.run(...this.#cluster, ...args);
  }

  /** `line`: `GET /version`. A body that is not text is sent as JSON. */
  async request(port: Port, line: string, body?: unknown, headers: Record<string, string> = {}): Promise<Answer> {
    const [method = '', path = ''] = line.split(' ');
    const response = await fetch(`http://${this.address(port)}${path}`, {
      method,
      headers,
      redirect: 'manual',
      body: body === undefined ? null : typeof body === 'string' ? body : JSON.stringify(body),
    });
    const text = await response.text();
    return { status: response.status, text, json: parsed(text) };
  }

  /** A call of the agent's API that must succeed. */
  async agent<T>(line: string, body?: unknown, headers: Record<string, string> = {}): Promise<T> {
    return succeeded(line, await this.request('agent', line, body, headers));
  }

  /** Turns ACLs on with `--log-only`, and resolves with the header of a management token. */
  async logAcls(): Promise<Record<string, string>> {
    const headers = { 'x-consul-token': (await this.cli('acl', 'bootstrap')).stdout.trim() };
    await this.cli('acl', 'enable', '--log-only');
    const self = () => this.request('agent', 'GET /v1/acl/token/self', undefined, headers);
    await eventually('the agent has the ACLs', async () => (await self()).status === 200);
    return headers;
  }

  /** A call of etcd's API that must succeed. */
  async v3<T>(path: string, body: object = {}): Promise<T> {
    const { rootPassword: password } = this;
    const ask = (): Promise<Answer> => this.request('server', `POST /v3/${path}`, body, this.#login);
    if (password === undefined) return succeeded(path, await ask());
    // Each login costs a hash, so the last token is tried first.
    const first = this.#login && (await ask());
    if (first?.status === 200) return succeeded(path, first);
    const login = await this.request('server', 'POST /v3/auth/authenticate', { name: 'root', password });
    this.#login = { authorization: succeeded<{ token: string }>('login', login).token };
    return succeeded(path, await ask());
  }

  /** `prefix` ends with a slash. */
  async rows(prefix: string, revision = '0'): Promise<readonly Row[]> {
    const range = { key: base64(prefix), range_end: base64(`${prefix.slice(0, -1)}0`), revision };
    return (await this.v3<{ kvs?: Row[] }>('kv/range', range)).kvs ?? [];
  }

  /** Resolves with the revision. */
  async put(key: string, value: string, more: object = {}): Promise<string> {
    const request = { key: base64(key), value: base64(value), ...more };
    return (await this.v3<{ header: { revision: string } }>('kv/put', request)).header.revision;
  }
}

function succeeded<T>(what: string, { status, text, json }: Answer): T {
  if (status !== 200) throw new Error(`${what}: ${status} ${text}`);
  return json as T;
}

/** Runs a script with a scope like that of a test. If it fails, the output of its processes is printed. */
export async function withScope(script: (t: Scope) => Promise<void>): Promise<void> {
  const ends: (() => void | Promise<void>)[] = [];
  const scope = { teardown: (end: (typeof ends)[number]) => void ends.push(end), passed: false, log: console.error };
  try {
    await script(scope);
    scope.passed = true;
  } finally {
    for (const end of ends.reverse()) await end();
  }
}
