// A host of the test: an agent as a process of its own, and its services as listening sockets in
// this process. Both can be taken away together, or the agent alone.

import { writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { freePort } from '../harness/free-ports.ts';
import { type Running, type Scope, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';

export interface TestHostOptions {
  readonly name: string;
  readonly endpoints: readonly string[];
  readonly services: readonly string[];
  readonly leaseTtl: string;
}

export class TestHost {
  readonly name: string;
  readonly #options: TestHostOptions;
  readonly #servers = new Map<string, Server>();
  #agent: Running | undefined;

  private constructor(options: TestHostOptions) {
    this.name = options.name;
    this.#options = options;
  }

  /** The services listen and are registered. */
  static async start(t: Scope, options: TestHostOptions): Promise<TestHost> {
    const host = new TestHost(options);
    t.teardown(() => host.#stopListening());
    for (const service of options.services) host.#servers.set(service, await listening());
    const directory = temporaryDirectory(t);
    const services = [...host.#servers].map(([service]) => ({ service, port: host.portOf(service), checks: [] }));
    await writeFile(join(directory, 'services.json'), JSON.stringify({ services }));
    host.#agent = await startRollcall(t, [
      'agent',
      `--node=${options.name}`,
      '--advertise=127.0.0.1',
      '--http-addr=127.0.0.1:0',
      `--endpoints=${options.endpoints.join(',')}`,
      `--lease-ttl=${options.leaseTtl}`,
      `--config-dir=${directory}`,
    ]);
    return host;
  }

  get services(): readonly string[] {
    return this.#options.services;
  }

  portOf(service: string): number {
    const address = this.#servers.get(service)?.address();
    return typeof address === 'object' && address !== null ? address.port : 0;
  }

  /** The agent stops without a word, and its services go on. */
  freezeAgent(): void {
    this.#agent?.kill('SIGSTOP');
  }

  thawAgent(): void {
    this.#agent?.kill('SIGCONT');
  }

  /** Power failure. */
  async kill(): Promise<void> {
    this.#stopListening();
    await this.#agent?.end('SIGKILL');
  }

  output(): string {
    return this.#agent?.output() ?? '';
  }

  #stopListening(): void {
    for (const server of this.#servers.values()) server.close();
  }
}

/** Nobody else gets its port when it has closed. */
async function listening(): Promise<Server> {
  const port = await freePort();
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.on('error', () => {}).end());
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}
