// The deploys on one host whose number of instances stays the same. Each registers an instance with a new
// id, port and tag, finds it in DNS, sends it a request through the proxy, and deregisters the one that it
// replaces. Some also have a new service name, and some hold a lock.

import { Resolver } from 'node:dns/promises';
import { Agent, createServer, type RequestOptions, request, type Server } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { defaultDomain } from '../../registry/records/names/dns-label.ts';
import { nextEvent } from '../harness/next-event.ts';
import type { Cleanup } from './cleanup.ts';

export const liveInstances = 50;
/** One of the live instances is a preview, which has a new name each time. The others belong to these. */
const lastingServices = 10;
const lockEvery = 10;
const inFlight = 10;
/** The instances have an address of their own, and their ports are below those of outgoing connections. */
export const instanceAddress = '127.0.0.2';
const firstPort = 2_000;
const dns = { timeoutMs: 4_000, pollMs: 10, withinMs: 120_000 } as const;

export type HostPorts = Readonly<Record<'api' | 'dns' | 'http', number>>;

export class Deploys {
  count = 0;
  readonly #ports: HostPorts;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #resolver = new Resolver({ timeout: dns.timeoutMs, tries: 1 });
  /** The oldest first. */
  readonly #live = new Map<string, Server>();

  constructor(ports: HostPorts, cleanup: Cleanup) {
    this.#ports = ports;
    this.#resolver.setServers([`127.0.0.1:${ports.dns}`]);
    cleanup.teardown(() => {
      this.#agent.destroy();
      for (const server of this.#live.values()) server.close().closeAllConnections();
    });
  }

  /** Resolves when there have been `count` deploys in all. */
  async runUntil(count: number): Promise<void> {
    const work = async (): Promise<void> => {
      while (this.count < count) await this.#deploy(this.count++);
    };
    await Promise.all(Array.from({ length: inFlight }, work));
  }

  async #deploy(number: number): Promise<void> {
    const service = number % liveInstances === 0 ? `preview-${number}` : `app-${number % lastingServices}`;
    const [id, port, tag] = [`${service}-i${number}`, firstPort + number, `v${number}`];
    const server = createServer((_, response) => response.end(id));
    await nextEvent(server.listen(port, instanceAddress), 'listening');
    const session = number % lockEvery === 1 ? await this.#lock(id) : undefined;
    const check = { TTL: '24h', Status: 'passing' };
    await this.#put('agent/service/register', { ID: id, Name: service, Port: port, Tags: [tag], Check: check });
    const name = `${tag}.${service}.service.${defaultDomain}`;
    await this.#resolve(name);
    const answer = await this.#send({ port: this.#ports.http, headers: { host: name } });
    if (answer !== id) throw new Error(`the proxy answered for ${name} with "${answer}"`);
    this.#live.set(id, server);
    if (this.#live.size > liveInstances) await this.#removeOldest();
    if (session !== undefined) await this.#put(`session/destroy/${session}`);
  }

  /** Resolves with the session, whose end deletes the key. */
  async #lock(name: string): Promise<string> {
    const { ID: session } = JSON.parse(await this.#put('session/create', { TTL: '300s', Behavior: 'delete' }));
    const answer = await this.#put(`kv/deploys/${name}?acquire=${session}`);
    if (answer.trim() !== 'true') throw new Error(`the lock of ${name} was refused`);
    return session;
  }

  async #removeOldest(): Promise<void> {
    const [id, server] = this.#live.entries().next().value!;
    this.#live.delete(id);
    await this.#put(`agent/service/deregister/${id}`);
    server.close().closeAllConnections();
  }

  async #resolve(name: string): Promise<void> {
    const deadlineMs = performance.now() + dns.withinMs;
    // Growing pauses keep the number of queries nearly the same on a busy machine.
    for (let pauseMs = dns.pollMs; performance.now() < deadlineMs; pauseMs *= 2) {
      await pause(pauseMs);
      if ((await this.#resolver.resolveSrv(name).catch(() => [])).length > 0) return;
    }
    throw new Error(`DNS does not answer for ${name}`);
  }

  #put(path: string, body?: object): Promise<string> {
    return this.#send({ port: this.#ports.api, method: 'PUT', path: `/v1/${path}` }, JSON.stringify(body));
  }

  async #send(options: RequestOptions, body?: string): Promise<string> {
    const call = request({ ...options, host: '127.0.0.1', agent: this.#agent }).end(body);
    const [response] = await nextEvent(call, 'response');
    const answer = await text(response);
    if (response.statusCode !== 200) throw new Error(`${options.path ?? '/'}: ${response.statusCode} ${answer}`);
    return answer;
  }
}
