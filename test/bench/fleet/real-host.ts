// One `rollcall host --follow used` process with default settings, and what its programs do: they
// have 20 instances in its configuration, ask DNS and the agent's API, and report their health.

import { type ChildProcess, spawn } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { mkdirSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { defaultDomain } from '../../../registry/records/names/dns-label.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { inTime, nextEvent } from '../../harness/next-event.ts';
import { cleanEnvironment, temporaryDirectory } from '../../harness/rollcall.ts';
import type { Cleanup } from '../cleanup.ts';
import { programOf, rollcall } from '../products.ts';
import { type Access, password, user } from './access.ts';
import {
  askedService,
  hostAddress,
  type Identity,
  instancesPerHost,
  nodeName,
  serviceName,
  slotName,
} from './layout.ts';

const dnsTimeoutMs = 4_000;
const apiTimeoutMs = 60_000;
const blockingWait = '30s';
/** The pause after a blocking query has failed. */
const retryMs = 100;

/** An instance in an answer of the agent's API. */
export interface Listed {
  readonly node: string;
  readonly isPassing: boolean;
}

export class RealHost {
  readonly identity: Identity;
  readonly process: ChildProcess;
  readonly #apiPort: number;
  readonly #httpPort: number;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #resolver = new Resolver({ timeout: dnsTimeoutMs, tries: 1 });
  #isClosed = false;

  private constructor(
    identity: Identity,
    process: ChildProcess,
    ports: Readonly<Record<'api' | 'dns' | 'http', number>>,
  ) {
    this.identity = identity;
    this.process = process;
    this.#apiPort = ports.api;
    this.#httpPort = ports.http;
    this.#resolver.setServers([`127.0.0.1:${ports.dns}`]);
  }

  /** Resolves when the process listens. `port` is that of all its instances. */
  static async start(
    identity: Identity,
    access: Access,
    port: number,
    cleanup: Cleanup,
    directory = temporaryDirectory(cleanup),
  ): Promise<RealHost> {
    const services = identity.own.map((service, slot) => ({
      id: slotName(slot),
      name: serviceName(service),
      port,
      tags: ['production'],
      check: { ttl: '24h', status: 'passing' },
    }));
    mkdirSync(join(directory, 'config'));
    writeFileSync(join(directory, 'config', 'services.json'), JSON.stringify({ services }));
    const [api, dns, proxy, http] = (await freePorts(4)) as [number, number, number, number];
    const args = [
      ...programOf(rollcall),
      'host',
      '--follow=used',
      '--log-level=error',
      `--node=${nodeName(identity.host)}`,
      `--advertise=${hostAddress(identity.host)}`,
      `--data-dir=${join(directory, 'data')}`,
      `--config-dir=${join(directory, 'config')}`,
      `--http-addr=127.0.0.1:${api}`,
      `--dns-listen=127.0.0.1:${dns}`,
      `--proxy-listen-addr=127.0.0.1:${proxy}`,
      `--proxy-http-listen=127.0.0.1:${http}`,
      ...accessFlags(access),
    ];
    const child = spawn(rollcall.command, args, { stdio: ['ignore', 'pipe', 'inherit'], env: cleanEnvironment() });
    const ended = new Promise((resolve) => child.once('exit', resolve));
    const host = new RealHost(identity, child, { api, dns, http });
    cleanup.teardown(() => {
      host.#close();
      return inTime('the end of a host', ended);
    });
    // Its only output is the ready line.
    await Promise.race([nextEvent(child.stdout, 'data'), ended]);
    if (child.exitCode !== null)
      throw new Error(`${nodeName(identity.host)} ended at its start with ${child.exitCode}`);
    return host;
  }

  /** Uses all its services. Says why if an answer lacks instances. */
  async use(): Promise<string | undefined> {
    const { host, used } = this.identity;
    const counts = [];
    for (const service of used) counts.push(await this.resolve(service));
    counts.push((await this.list(askedService(this.identity)).catch(() => [])).length);
    if (counts.every((count) => count === instancesPerHost)) return undefined;
    return `the answers of ${nodeName(host)} have ${counts.join(', ')} instances`;
  }

  /** How many instances DNS answers with; 0 after an error. */
  async resolve(service: number): Promise<number> {
    const name = `_${serviceName(service)}._tcp.service.${defaultDomain}`;
    return (await this.#resolver.resolveSrv(name).catch(() => [])).length;
  }

  async list(service: number): Promise<Listed[]> {
    return listed((await this.#call('GET', `health/service/${serviceName(service)}`)).body);
  }

  /** Reports every answer to blocking queries for the service, until the run ends. */
  async follow(service: number, onAnswer: (instances: readonly Listed[]) => void): Promise<void> {
    for (let index = '0'; !this.#isClosed;) {
      const path = `health/service/${serviceName(service)}?index=${index}&wait=${blockingWait}`;
      const answer = await this.#call('GET', path).catch(() => pause(retryMs));
      if (answer === undefined) continue;
      index = answer.index;
      onAnswer(listed(answer.body));
    }
  }

  /** One request through its proxy. It fails, because nothing listens at the instances. */
  async send(service: number): Promise<void> {
    const headers = { host: `${serviceName(service)}.service.${defaultDomain}` };
    const [response] = await nextEvent(request({ host: '127.0.0.1', port: this.#httpPort, headers }).end(), 'response');
    await text(response);
  }

  async setHealth(slot: number, isPassing: boolean): Promise<void> {
    await this.#call('PUT', `agent/check/${isPassing ? 'pass' : 'fail'}/service:${slotName(slot)}`);
  }

  #call(method: 'GET' | 'PUT', path: string): Promise<{ readonly body: string; readonly index: string }> {
    const place = { host: '127.0.0.1', port: this.#apiPort, path: `/v1/${path}` };
    return new Promise((resolve, reject) => {
      const call = request({ ...place, method, agent: this.#agent, timeout: apiTimeoutMs }, (response) => {
        let body = '';
        response.on('data', (chunk: Buffer) => {
          body += chunk.toString('latin1');
        });
        response.on('error', reject).on('end', () => {
          if (response.statusCode === 200) resolve({ body, index: String(response.headers['x-consul-index']) });
          else reject(new Error(`${path}: ${response.statusCode} ${body}`));
        });
      });
      call.on('timeout', () => call.destroy(new Error(`${path}: no answer`)));
      call.on('error', reject).end();
    });
  }

  #close(): void {
    this.#isClosed = true;
    this.process.kill('SIGKILL');
    this.#agent.destroy();
    this.#resolver.cancel();
  }
}

function accessFlags({ cacert, endpoints, hasUsers, joined }: Access): string[] {
  if (joined !== undefined) return [`--join=${joined.token}`];
  return [
    `--endpoints=${endpoints.join()}`,
    ...(cacert === undefined ? [] : [`--cacert=${cacert}`]),
    ...(hasUsers ? [`--user=${user}:${password}`] : []),
  ];
}

/** Searches the text, because parsing each answer would cost more than the host needs to make it. */
function listed(body: string): Listed[] {
  return body
    .split('{"Node":{')
    .slice(1)
    .map((entry) => ({
      node: /"Node":"([^"]+)"/.exec(entry)![1]!,
      isPassing: !entry.includes('critical"'),
    }));
}
