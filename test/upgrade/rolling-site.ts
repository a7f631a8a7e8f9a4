// Three core nodes and two hosts of the last release, and their replacement by this build in the order of
// docs/guides/upgrade.md. Each host has one instance of `web`, and clients that write, resolve and call it.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { fetchText } from '../../common/http/send-request.ts';
import { PutRequest, RangeRequest, StatusRequest } from '../../common/wire/api/generated/messages.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { call, coreNode, Machine } from '../harness/joined-cluster.ts';
import { nextEvent } from '../harness/next-event.ts';
import { lastRelease, releaseBin } from '../harness/releases.ts';
import { execute, memoryDirectory, rollcallBin, type Scope } from '../harness/rollcall.ts';
import { type Answer, parsed } from './installation.ts';
import { type Client, SteadyClients, WrongAnswer } from './steady-clients.ts';

export const oldBin = releaseBin(lastRelease);
const timeoutMs = 30_000;

/** A machine with the flags of its first start, which an upgrade does not change. */
export interface Node {
  readonly name: string;
  readonly machine: Machine;
  readonly flags: readonly string[];
}

export interface Host extends Node {
  readonly dnsPort: number;
  readonly proxyPort: number;
}

export interface Access {
  /** A client of all core nodes, and the flags of commands, with every right. */
  readonly client: ClusterClient;
  readonly flags: readonly string[];
  /** An ACL token with every right; empty without ACLs. */
  readonly token: string;
}

/** It is not started. */
export async function oldCore(t: Scope, name: string, scheme: 'http' | 'https'): Promise<Machine> {
  // The later flag wins. An election on a busy machine would look like a gap.
  const { directory, endpoint, args } = await coreNode(t, name, scheme);
  return Object.assign(new Machine(t, directory, endpoint, [...args, '--election-timeout=5s']), { bin: oldBin });
}

export async function startHost(t: Scope, name: string, flags: readonly string[], bin = oldBin): Promise<Host> {
  const [api, dnsPort, proxyPort, etcdPort] = (await freePorts(4)) as [number, number, number, number];
  const machine = new Machine(t, memoryDirectory(t), `127.0.0.1:${api}`, [
    ...['host', `--node=${name}`, '--advertise=127.0.0.1', `--http-addr=127.0.0.1:${api}`, '--lease-ttl=10m'],
    ...[`--dns-listen=127.0.0.1:${dnsPort}`, `--proxy-http-listen=127.0.0.1:${proxyPort}`],
    `--proxy-listen-addr=127.0.0.1:${etcdPort}`,
  ]);
  machine.bin = bin;
  await machine.start(...flags);
  return { name, machine, flags, dnsPort, proxyPort };
}

/** The output of a client command of this build or release. Rejects if it fails. */
export async function command(bin: string, ...args: readonly string[]): Promise<string> {
  // The start of a process costs more than most commands.
  const { code, stdout, stderr } =
    bin === rollcallBin
      ? await runToEnd([...args]).then((result) => ({ ...result, code: result.exitCode }))
      : await execute(process.execPath, [bin, ...args]);
  if (code !== 0) throw new Error(`${args.join(' ')}: ${stderr}${stdout}`);
  return stdout.trim();
}

/** `line`: `GET /v1/query`. A body that is not text is sent as JSON. */
export async function request({ machine }: Host, line: string, token: string, body?: unknown): Promise<Answer> {
  const [method = '', path = ''] = line.split(' ');
  const { status, text } = await fetchText({
    url: new URL(`http://${machine.endpoint}${path}`),
    method,
    headers: token === '' ? {} : { 'x-consul-token': token },
    body: typeof body === 'string' ? body : JSON.stringify(body),
    timeoutMs,
    bytesMax: 2 ** 24,
  });
  return { status, text, json: parsed(text) };
}

/** The sorted ports of a name such as `web.service`; none if it does not exist. Rejects without an answer. */
export async function portsOf({ dnsPort }: Host, name: string): Promise<number[]> {
  try {
    // A query that waits in the socket of a process that ends is lost, so it is repeated as resolvers do.
    const records = await dnsClient(dnsPort, { tries: 4, timeout: 2_000 }).resolveSrv(`${name}.rollcall.internal`);
    return records.map(({ port }) => port).sort((a, b) => a - b);
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (['ENOTFOUND', 'ENODATA'].includes(code)) return [];
    throw ['ECONNREFUSED', 'ETIMEOUT'].includes(code) ? error : new WrongAnswer(code);
  }
}

export class RollingSite {
  readonly #t: Scope;
  readonly cores: readonly Node[];
  readonly hosts: readonly [Host, Host];
  readonly access: Access;
  /** The sorted ports of the instances of `web`. */
  readonly webPorts: number[] = [];
  /** The beginning of the key that a client writes. Its end and its value are the number of the request. */
  readonly #prefixes = new Map<Client, string>();
  #clients: SteadyClients | undefined;

  constructor(t: Scope, { cores, hosts, access }: Pick<RollingSite, 'cores' | 'hosts' | 'access'>) {
    this.#t = t;
    this.cores = cores;
    this.hosts = hosts;
    this.access = access;
  }

  admin(bin: string, ...args: readonly string[]): Promise<string> {
    return command(bin, ...this.access.flags, ...args);
  }

  /** A request that must succeed, with every right. */
  async api<T>(host: Host, line: string, body?: unknown): Promise<T> {
    const { status, text, json } = await request(host, line, this.access.token, body);
    if (status !== 200) throw new Error(`${line} on ${host.name}: ${status} ${text}`);
    return json as T;
  }

  async resolves(host: Host, name: string, ports: readonly number[]): Promise<void> {
    const isRight = async (): Promise<boolean> => `${await portsOf(host, name)}` === `${ports}`;
    await eventually(`${host.name} answers ${name} with the ports [${ports}]`, isRight);
  }

  /** Registers an instance with an HTTP check on each host, and waits until both hosts answer with both. */
  async offerWeb(): Promise<void> {
    for (const host of this.hosts) {
      const server = createServer((_, response) => response.end('web'));
      await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
      this.#t.teardown(() => server.close().closeAllConnections());
      const { port: Port } = server.address() as AddressInfo;
      const Check = { HTTP: `http://127.0.0.1:${Port}/`, Interval: '1s', Timeout: '30s' };
      const labels = { Tags: ['v1'], Meta: { version: '1.4.2' }, Weights: { Passing: 7, Warning: 1 } };
      const web = { Name: 'web', ID: `web-${host.name}`, Port, Check, ...labels };
      await eventually('the registration', () =>
        this.api(host, 'PUT /v1/agent/service/register', web).then(() => true),
      );
      this.webPorts.push(Port);
    }
    this.webPorts.sort((a, b) => a - b);
    for (const host of this.hosts) await this.resolves(host, 'web.service', this.webPorts);
  }

  async startClients(): Promise<void> {
    const direct = this.#writer({ name: 'etcd client' }, '/load/', (key, value) =>
      this.access.client.put(
        PutRequest.create({ key: Buffer.from(`/load/${key}`), value: Buffer.from(value) }),
        call(),
      ),
    );
    this.#clients = new SteadyClients(this.#t, [direct, ...this.hosts.flatMap((host) => this.#clientsOf(host))]);
    await this.#clients.served('before the upgrade');
  }

  /** The leader comes last. */
  async upgradeCores(): Promise<void> {
    const leader = await this.#leader();
    for (const core of [...this.cores.filter((each) => each !== leader), leader]) {
      await this.#replace(core, true, () => this.#leader());
    }
  }

  upgradeHost(host: Host): Promise<void> {
    return this.#replace(host, false, async () => {});
  }

  /** Resolves with what the manual does not allow: gaps, and acknowledged writes that a core node lacks. */
  async stopClients(): Promise<string[]> {
    const clients = this.#clients!;
    await clients.stop();
    const faults = [...clients.gaps];
    for (const core of this.cores) {
      for (const [client, prefix] of this.#prefixes) {
        const stored = new Map((await this.rows(core, prefix)).map(({ key, value }) => [key, value]));
        const lost = clients.answered.get(client)!.filter((n) => stored.get(`${prefix}${n}`) !== `${n}`);
        if (lost.length > 0) faults.push(`${core.name} lacks the writes ${lost} of ${client.name}`);
      }
    }
    return faults;
  }

  /** The keys as this core node has them. `prefix` ends with a slash. */
  async rows(core: Node, prefix: string, revision = 0) {
    const range = { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`), revision };
    const { kvs } = await this.#member(core).range(RangeRequest.create(range), call());
    return kvs.map((row) => ({
      ...row,
      key: Buffer.from(row.key).toString(),
      value: Buffer.from(row.value).toString(),
    }));
  }

  #member({ machine }: Node) {
    const { client } = this.access;
    return client.forEndpoint(`${new URL(client.endpoints[0]!).protocol}//${machine.endpoint}`);
  }

  /** Waits until all core nodes are healthy, and agree on it. */
  #leader(): Promise<Node> {
    return eventually('all core nodes have the same leader', async () => {
      await Promise.all(this.cores.map((core) => this.rows(core, '/none/')));
      const all = await Promise.all(
        this.cores.map((core) => this.#member(core).status(StatusRequest.create(), call())),
      );
      const { leader } = all[0]!;
      const isAgreed = all.every((status) => status.leader === leader);
      return isAgreed && this.cores[all.findIndex(({ header }) => header!.memberId === leader)];
    });
  }

  #replace({ name, machine, flags }: Node, isCore: boolean, settled: () => Promise<unknown>): Promise<void> {
    const stop = async (): Promise<void> => {
      const { code, signal } = await machine.process.end('SIGTERM');
      if (code !== 0) throw new Error(`the old ${name} has ended with ${code ?? signal}`);
    };
    const start = async (): Promise<void> => {
      machine.bin = rollcallBin;
      await machine.start(...flags);
      await settled();
    };
    return this.#clients!.during({ name, isCore }, { stop, start });
  }

  #writer(who: Omit<Client, 'ask'>, prefix: string, put: (key: string, value: string) => unknown): Client {
    const client = { ...who, writes: true, ask: async (n: number) => void (await put(`${n}`, `${n}`)) };
    this.#prefixes.set(client, prefix);
    return client;
  }

  #clientsOf(host: Host): Client[] {
    const on = (what: string) => ({ name: `${what} on ${host.name}`, host: host.name });
    const resolve = async (): Promise<void> => {
      const ports = await portsOf(host, 'web.service');
      if (`${ports}` !== `${this.webPorts}`) throw new WrongAnswer(`the ports [${ports}], not [${this.webPorts}]`);
    };
    const callWeb = async (): Promise<void> => {
      const [url, headers] = [
        new URL(`http://127.0.0.1:${host.proxyPort}/`),
        { host: 'web.service.rollcall.internal' },
      ];
      const { status, text } = await fetchText({ url, headers, timeoutMs, bytesMax: 2 ** 16 });
      if (status !== 200 || text !== 'web') throw new WrongAnswer(`${status} ${text}`);
    };
    const put = (key: string, value: string) => this.api(host, `PUT /v1/kv/load/${host.name}/${key}`, value);
    return [
      { ...on('DNS'), ask: resolve },
      { ...on('the proxy'), ask: callWeb },
      this.#writer(on('the KV API'), `/rollcall-kv/data/load/${host.name}/`, put),
    ];
  }
}
