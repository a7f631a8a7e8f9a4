// A cluster of any build since 0.3.0 that was made with --init and --join: three core nodes, hosts and a
// sync. Their data names their addresses, so they have fixed ones, and run only in a network namespace
// of their own.

import { Resolver } from 'node:dns/promises';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { eventually } from '../harness/eventually.ts';
import { nextEvent } from '../harness/next-event.ts';
import { execute, type Running, type Scope, spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';
import { service, slice } from '../sync/objects.ts';
import { type Answer, parsed } from './installation.ts';

/** The flags of `unshare` for a script that runs a site. Its processes end with it. */
export const namespaceFlags = ['--map-root-user', '--net', '--pid', '--mount-proc', '--kill-child'];

export interface Secrets {
  /** Join tokens. */
  readonly host: string;
  readonly sync: string;
  /** ACL tokens: one that may do everything, and one that may read the keys below `app/`. */
  readonly management: string;
  readonly app: string;
}

/** The file `expected.json` of a joined fixture. */
export interface JoinedExpected {
  readonly secrets: Secrets;
  readonly revision: number;
  readonly ofCores: unknown;
  readonly ofHost: unknown;
}

export interface StoredKey {
  readonly key: string;
  readonly mod_revision: number;
  readonly lease?: string;
}

const timeoutMs = 30_000;

/** Core node N is at 127.0.0.1N, and host N at 127.0.0.2N. Each has its data in the folder of its name. */
export class JoinedSite {
  readonly #t: Scope;
  readonly #bin: string;
  readonly #directory: string;

  private constructor(t: Scope, bin: string, directory: string) {
    this.#t = t;
    this.#bin = bin;
    this.#directory = directory;
  }

  /** Starts nothing. */
  static async at(t: Scope, { bin, directory }: { bin: string; directory: string }): Promise<JoinedSite> {
    if (Object.keys(networkInterfaces()).length > 0) throw new Error('this needs a new network namespace');
    await execute('ip', ['link', 'set', 'lo', 'up']);
    return new JoinedSite(t, bin, directory);
  }

  startCore(number: number, ...flags: readonly string[]): Promise<Running> {
    const name = `core-${number}`;
    const own = [`--name=${name}`, `--address=127.0.0.1${number}`, '--election-timeout=3s'];
    return this.#start(['server', ...own, `--data-dir=${join(this.#directory, name)}`, ...flags]);
  }

  /** Its DNS token is the management token in the file `dns.token`. */
  startHost(number: number, ...flags: readonly string[]): Promise<Running> {
    const [name, address] = [`host-${number}`, `127.0.0.2${number}`];
    return this.#start([
      ...['host', `--node=${name}`, `--advertise=${address}`, `--data-dir=${join(this.#directory, name)}`],
      ...[`--http-addr=${address}:8500`, `--dns-listen=${address}:8600`, '--proxy=false', '--lease-ttl=1h'],
      ...[`--acl-dns-token-file=${join(this.#directory, 'dns.token')}`, ...flags],
    ]);
  }

  /** Its Kubernetes has one Service, `cart` in the namespace `shop`, whose pods have these addresses. */
  async startSync(token: string, pods: readonly string[]): Promise<Running> {
    const metadata = { resourceVersion: '1' };
    const lists = { services: [service('cart')], endpointslices: [slice('cart', pods)] };
    const api = createServer(({ url = '' }, response) => {
      const { pathname, searchParams } = new URL(url, 'http://kubernetes');
      const last = pathname.split('/').at(-1)!;
      if (searchParams.has('watch')) response.flushHeaders();
      else if (last === 'kube-system') response.end(JSON.stringify({ metadata: { name: last, uid: 'fixture' } }));
      else response.end(JSON.stringify({ metadata, items: lists[last as keyof typeof lists] ?? [] }));
    });
    await nextEvent(api.listen(6443, '127.0.0.1'), 'listening');
    this.#t.teardown(() => api.close().closeAllConnections());
    const scratch = temporaryDirectory(this.#t);
    const kubeconfig = {
      'current-context': 'a',
      contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
      clusters: [{ name: 'a', cluster: { server: 'http://127.0.0.1:6443' } }],
      users: [{ name: 'a', user: {} }],
    };
    writeFileSync(join(scratch, 'config'), JSON.stringify(kubeconfig));
    const flags = ['--cluster-name=prod', `--kubeconfig=${join(scratch, 'config')}`, `--join=${token}`];
    return this.#start(['sync', 'kubernetes', ...flags], { TMPDIR: scratch });
  }

  /** The output of a client command, as root on the first core node. Rejects if it fails. */
  async admin(...args: readonly string[]): Promise<string> {
    const tls = join(this.#directory, 'core-1/tls');
    const access = [`--cacert=${tls}/ca.pem`, `--cert=${tls}/root-cert.pem`, `--key=${tls}/root-key.pem`];
    const endpoints = args.some((arg) => arg.startsWith('--endpoints')) ? [] : ['--endpoints=https://127.0.0.11:2379'];
    const { code, stdout, stderr } = await execute(process.execPath, [this.#bin, ...access, ...endpoints, ...args]);
    if (code !== 0) throw new Error(`${args.join(' ')}: ${stderr}`);
    return stdout.trim();
  }

  /** Reads keys, and tries again during an election. */
  read(...args: readonly string[]): Promise<{ header: { revision: number }; kvs?: StoredKey[] }> {
    return eventually(`the keys ${args.join(' ')}`, async () =>
      // Lease ids have 64 bits.
      JSON.parse((await this.admin('get', '-w', 'json', ...args)).replace(/"lease":(\d+)/g, '"lease":"$1"')),
    );
  }

  /** `line`: `GET /v1/query`. */
  async request(host: number, line: string, token: string, body?: unknown): Promise<Answer> {
    const [method = '', path = ''] = line.split(' ');
    const response = await fetch(`http://127.0.0.2${host}:8500${path}`, {
      method,
      headers: { 'x-consul-token': token },
      body: body === undefined ? null : JSON.stringify(body),
      signal: AbortSignal.timeout(timeoutMs),
    });
    const text = await response.text();
    return { status: response.status, text, json: parsed(text) };
  }

  /** Repeats a request until it has this status. */
  async answered(status: number, ...request: Parameters<JoinedSite['request']>): Promise<Answer> {
    let last: Answer | undefined;
    return eventually(
      () => `status ${status} for ${request[1]}, not ${last?.status} ${last?.text}`,
      async () => {
        last = await this.request(...request);
        return last.status === status && last;
      },
    );
  }

  /** Waits until a host answers `name`, such as `web.service`, with exactly these addresses. */
  async resolves(host: number, name: string, addresses: readonly string[]): Promise<void> {
    let last: string[] = [];
    await eventually(
      () => `${name} at ${addresses}, not ${last}`,
      async () => {
        const resolver = new Resolver({ tries: 1, timeout: 5_000 });
        resolver.setServers([`127.0.0.2${host}:8600`]);
        last = (await resolver.resolve4(`${name}.rollcall.internal`)).sort();
        return isDeepStrictEqual(last, addresses);
      },
    );
  }

  /** All keys at `revision` as each member has them, and the members and users. */
  async coreData(revision: number): Promise<unknown> {
    const keysAt = async (number: number): Promise<unknown> =>
      (await this.read(`--endpoints=https://127.0.0.1${number}:2379`, '--prefix', '/', `--rev=${revision}`)).kvs;
    const lines = async (...args: readonly string[]): Promise<string[]> =>
      (await eventually(args.join(' '), () => this.admin(...args))).split('\n').sort();
    return {
      keys: [await keysAt(1), await keysAt(2), await keysAt(3)],
      members: await lines('member', 'list'),
      users: await lines('user', 'list'),
      roles: await lines('role', 'list'),
    };
  }

  /** What the API of the first host says about ACLs, queries, keys and its own services. */
  async hostData({ management }: Secrets): Promise<unknown> {
    const paths = ['acl/policy/name/app', 'acl/roles', 'acl/tokens', 'query', 'kv/?recurse', 'agent/service/web'];
    const answers = await Promise.all(paths.map((path) => this.answered(200, 1, `GET /v1/${path}`, management)));
    // Tokens come in no defined order, and the day of their last use depends on the date of the test.
    const lists = answers.map(({ text }) => JSON.parse(text, (key, value) => (key === 'LastUsed' ? undefined : value)));
    return lists.map((json) => (Array.isArray(json) ? json.sort((a, b) => a.CreateIndex - b.CreateIndex) : json));
  }

  async #start(args: readonly string[], env: Record<string, string> = {}): Promise<Running> {
    const running = spawnProgram(this.#t, [process.execPath, this.#bin, ...args], env);
    await running.waitFor('ready');
    return running;
  }
}
