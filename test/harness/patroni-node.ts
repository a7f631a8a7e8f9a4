// One node of a PostgreSQL cluster as Debian's Patroni runs it: its configuration, its REST API,
// and two ways to end it. PostgreSQL refuses to run as root. In that case, all files here belong to
// the user postgres, and the processes run as that user.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { chownSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { eventually } from './eventually.ts';
import { execute } from './rollcall.ts';

const patroni = '/usr/bin/patroni';
const postgresPrograms = '/usr/lib/postgresql';
const endsWithinMs = 30_000;
const outputCharsMax = 20_000;

function programsOfNewest(): string | undefined {
  if (!existsSync(postgresPrograms)) return undefined;
  const versions = readdirSync(postgresPrograms).sort((a, b) => Number(b) - Number(a));
  return versions
    .map((version) => join(postgresPrograms, version, 'bin'))
    .find((programs) => existsSync(join(programs, 'postgres')));
}

const programs = programsOfNewest();
export const patroniInstalled = existsSync(patroni) && programs !== undefined;

/** The user `postgres` if the test runs as root; otherwise the user stays the same. */
function postgresUser(): { uid: number; gid: number } | Record<string, never> {
  if (process.getuid?.() !== 0) return {};
  const number = (flag: string): number =>
    Number(spawnSync('id', [flag, 'postgres'], { encoding: 'utf8' }).stdout.trim());
  return { uid: number('-u'), gid: number('-g') };
}

export interface PatroniMember {
  readonly name: string;
  readonly role: string;
  readonly state: string;
  readonly timeline?: number;
}

export class PatroniNode {
  readonly name: string;
  readonly #t: ExecutionContext;
  readonly #directory: string;
  readonly ports: { readonly postgres: number; readonly rest: number };
  readonly #user = postgresUser();
  #child: ChildProcess | undefined;
  #ended: Promise<void> = Promise.resolve();
  #output = '';

  /**
   * `directory` must exist, and the caller removes it. `endpoints` are those of the v3 API, as
   * `host:port`.
   */
  constructor(
    t: ExecutionContext,
    { name, directory, ports }: { name: string; directory: string; ports: { postgres: number; rest: number } },
    endpoints: readonly string[],
  ) {
    this.name = name;
    this.#t = t;
    this.#directory = join(directory, name);
    this.ports = ports;
    mkdirSync(this.#directory);
    writeFileSync(this.#file('patroni.json'), JSON.stringify(this.#configuration(endpoints)));
    for (const path of [directory, this.#directory, this.#file('patroni.json')]) this.#own(path);
  }

  #file(name: string): string {
    return join(this.#directory, name);
  }

  #own(path: string): void {
    const { uid, gid } = this.#user;
    if (uid !== undefined && gid !== undefined) chownSync(path, uid, gid);
  }

  /**
   * JSON is YAML. A primary demotes itself when the cluster is away for `retry_timeout`, so that time must
   * be longer than a slow restart of a core node. `ttl` must be at least `loop_wait` + 2 × `retry_timeout`.
   */
  #configuration(endpoints: readonly string[]): object {
    const { postgres, rest } = this.ports;
    const account = (username: string) => ({ username, password: username });
    return {
      scope: 'roll',
      name: this.name,
      restapi: { listen: `127.0.0.1:${rest}`, connect_address: `127.0.0.1:${rest}` },
      etcd3: { hosts: endpoints },
      bootstrap: {
        dcs: { ttl: 30, loop_wait: 1, retry_timeout: 14, postgresql: { use_pg_rewind: true } },
        initdb: [{ encoding: 'UTF8' }, 'data-checksums'],
        pg_hba: ['local all all trust', 'host all all 127.0.0.1/32 trust', 'host replication all 127.0.0.1/32 trust'],
      },
      postgresql: {
        listen: `127.0.0.1:${postgres}`,
        connect_address: `127.0.0.1:${postgres}`,
        bin_dir: programs,
        data_dir: this.#file('data'),
        pgpass: this.#file('pgpass'),
        authentication: {
          superuser: account('postgres'),
          replication: account('replicator'),
          rewind: account('rewinder'),
        },
        parameters: { unix_socket_directories: this.#directory, shared_buffers: '16MB', fsync: 'off' },
      },
      tags: {},
    };
  }

  start(): void {
    const child = spawn(patroni, [this.#file('patroni.json')], {
      ...this.#user,
      cwd: this.#directory,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { PATH: '/usr/bin:/bin', LANG: 'C.UTF-8' },
    });
    this.#child = child;
    for (const stream of [child.stdout, child.stderr])
      stream!.on('data', (bytes) => {
        this.#output = (this.#output + bytes).slice(-outputCharsMax);
      });
    this.#ended = new Promise((resolve) => child.once('exit', () => resolve()));
    this.#t.teardown(() => this.stop());
  }

  /** Patroni and, through it, PostgreSQL. */
  async stop(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined) return;
    child.kill('SIGTERM');
    const timer = setTimeout(() => this.#killBoth(child), endsWithinMs);
    await this.#ended;
    clearTimeout(timer);
  }

  /** Ends the node as a power loss would. */
  async kill(): Promise<void> {
    const child = this.#child!;
    this.#child = undefined;
    const postmaster = this.#killBoth(child);
    await this.#ended;
    // PostgreSQL's other processes notice and end by themselves.
    await eventually(
      'PostgreSQL has ended',
      () => postmaster === undefined || !existsSync(`/proc/${postmaster}`),
      endsWithinMs,
    );
  }

  #killBoth(child: ChildProcess): number | undefined {
    child.kill('SIGKILL');
    const pidFile = this.#file('data/postmaster.pid');
    if (!existsSync(pidFile)) return undefined;
    const postmaster = Number(readFileSync(pidFile, 'utf8').split('\n')[0]);
    try {
      process.kill(postmaster, 'SIGKILL');
    } catch {
      // The process ended before the signal.
    }
    return postmaster;
  }

  /** The cluster as this node sees it; empty while it does not answer. */
  async cluster(): Promise<readonly PatroniMember[]> {
    try {
      const response = await fetch(`http://127.0.0.1:${this.ports.rest}/cluster`);
      return ((await response.json()) as { members?: PatroniMember[] }).members ?? [];
    } catch {
      return [];
    }
  }

  async switchover(candidate: string): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${this.ports.rest}/switchover`, {
      method: 'POST',
      body: JSON.stringify({ leader: this.name, candidate }),
    });
    return response.text();
  }

  /** The rows that the statement returns, one per line, or the error. */
  async sql(statement: string): Promise<string> {
    const connection = `host=127.0.0.1 port=${this.ports.postgres} user=postgres dbname=postgres connect_timeout=5`;
    const { stdout, stderr } = await execute('/usr/bin/psql', [connection, '-qAtc', statement]);
    return (stdout + stderr).trim();
  }

  get output(): string {
    return this.#output;
  }
}
