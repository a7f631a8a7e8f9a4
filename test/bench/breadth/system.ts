// One product at one size: its two processes, the ways to reach them, and the processor time that it has used.

import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { nodeFlag } from '../../../deploy/package/node-flag.ts';
import { eventually, Hopeless } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { cleanEnvironment, type Running, rollcallBin, spawnProgram } from '../../harness/rollcall.ts';
import type { Cleanup } from '../cleanup.ts';
import { exactProcessMs } from '../processor-time.ts';
import { adminFiles, argvOf, firstToken, type Place, type Role, urlOf } from './programs.ts';

const commandMsMax = 180_000;
const programs: Readonly<Record<string, readonly string[]>> = {
  rollcall: [process.execPath, nodeFlag, rollcallBin],
  consul: ['consul'],
  etcd: ['etcdctl'],
};

export class System {
  readonly place: Place;
  readonly isOurs: boolean;
  /** What `$name` stands for in every job: the sizes, the ports, and what the filling has kept. */
  readonly values: Record<string, string | number>;
  readonly #cleanup: Cleanup;
  readonly #agent: http.Agent;
  readonly #servers = new Map<Role, Running>();
  /** The time of ended commands, less what the forks of the servers have cost. */
  #otherMs = 0;

  constructor(place: Place, values: System['values'], cleanup: Cleanup) {
    const { directory, ports, product, tls } = place;
    this.place = place;
    this.isOurs = product.name === 'rollcall';
    this.values = { ...values, ...ports, ...(tls && { management: firstToken }) };
    this.#cleanup = cleanup;
    this.#agent = new (tls ? https : http).Agent({ keepAlive: true, ca: tls && readFileSync(tls.ca) });
    mkdirSync(join(directory, 'services'));
  }

  /** Of the servers that run now, and of all commands so far. */
  usedMs(): number {
    return this.#servers.values().reduce((sum, { pid }) => sum + exactProcessMs(pid), this.#otherMs);
  }

  async start(role: Role): Promise<void> {
    const server = spawnProgram(this.#cleanup, argvOf(this.place, role));
    this.#cleanup.teardown(() => server.end(this.place.product.closedBy ?? 'SIGKILL'));
    this.#servers.set(role, server);
    this.#otherMs -= exactProcessMs(server.pid);
    const path = this.place.product.name === 'consul' ? `/v1/health/node/${role}` : '/health';
    await eventually(
      () => `the ${role} is ready:\n${server.output()}`,
      async () => {
        if (server.child.exitCode !== null) throw new Hopeless(`the ${role} has ended:\n${server.output()}`);
        if (this.isOurs && role === 'core') return server.readyLines.length > 0;
        const answer = await this.request(role, `GET ${path}`);
        return (await text(answer)) !== '[]' && answer.statusCode === 200;
      },
    );
  }

  async stop(role: Role): Promise<void> {
    this.disconnect();
    await this.#servers.get(role)?.end('SIGTERM');
    this.#servers.delete(role);
  }

  /** A server may close an idle connection just when the next job wants to use it. */
  disconnect(): void {
    this.#agent.destroy();
  }

  /** `line` is a method and a path. Resolves once the headers have arrived. */
  async request(role: Role, line: string, body = ''): Promise<IncomingMessage> {
    const [method, ...words] = line.split(' ');
    const { management, application = management } = this.values;
    const token = line.includes(' /v1/acl/') ? management : application;
    const headers = { 'Content-Length': Buffer.byteLength(body), ...(token && { 'X-Consul-Token': token }) };
    const url = `${urlOf(this.place, role)}${words.join(' ')}`;
    const request = (this.place.tls ? https : http).request(url, { method, headers, agent: this.#agent });
    return (await nextEvent(request.end(body), 'response'))[0];
  }

  /**
   * Runs a line of the shell that follows the name of the product's command. The shell reports the time, because a
   * child of this large process is charged up to 10 ms for its fork, which is half of what etcdctl needs.
   */
  async command(line: string): Promise<{ code: number; output: string }> {
    const { directory, product, tls } = this.place;
    const { cacert, cert, key } = adminFiles(this.place);
    const env = cleanEnvironment({
      HOME: directory,
      // All systems share the compiled code of commands.
      XDG_CACHE_HOME: join(directory, '..'),
      ETCDCTL_ENDPOINTS: urlOf(this.place, 'core'),
      CONSUL_HTTP_ADDR: urlOf(this.place, 'edge'),
      ...(tls && { ETCDCTL_CACERT: cacert, ETCDCTL_CERT: cert, ETCDCTL_KEY: key }),
      ...(tls && { CONSUL_CACERT: tls.ca, CONSUL_HTTP_TOKEN: String(this.values.management) }),
      LC_ALL: 'C',
    });
    const script = `exec 2>&1; "$@" ${line}\ncode=$?; times >&3; exit $code`;
    const stdio = ['ignore', 'pipe', 'ignore', 'pipe'] as const;
    const options = { cwd: directory, env, stdio: [...stdio], detached: true };
    const shell = spawn('bash', ['-c', script, 'bash', ...programs[product.name]!], options);
    this.#cleanup.teardown(() => shell.exitCode ?? process.kill(-shell.pid!, 'SIGKILL'));
    const streams = [shell.stdout!, shell.stdio[3] as Readable];
    const [[code], output, times] = await Promise.all([nextEvent(shell, 'exit', commandMsMax), ...streams.map(text)]);
    // The second line has the user and the system time of the shell's children.
    for (const [, minutes, seconds] of times!.split('\n')[1]!.matchAll(/(\d+)m([\d.]+)s/g))
      this.#otherMs += (Number(minutes) * 60 + Number(seconds)) * 1000;
    return { code, output: output! };
  }
}
