// A machine of the guides, without root or systemd. This file has every difference between what a
// page says and what the test runs:
//
// - /etc, /var and /run are below a directory of the machine, and the package's users are the current one.
// - 10.0.0.N is an address on loopback, and each machine has another one in place of 127.0.0.1.
// - systemctl starts and stops processes as the unit files in deploy/systemd describe them.
// - Variables stand for what a program finds out by itself: the machine's name, address and cluster.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { eventually } from '../harness/eventually.ts';
import { freePort } from '../harness/free-ports.ts';
import { memoryDirectory, type Running, rollcallBin, type Scope, spawnProgram } from '../harness/rollcall.ts';
import { read } from './project-files.ts';

type Variables = Record<string, string>;

/** Programs that run as they are. Any other needs a translation here. */
const programs = ['rollcall', 'dig', 'echo', 'sed', 'chmod', 'chown', 'mkdir', 'cp', 'mv', 'rm'];
const packageDirectories = ['/etc/rollcall/services', '/var/lib/rollcall', '/var/backups', '/run/rollcall/server'];

/** Returns a function that creates the machine 10.0.0.N of a network that no other test has. */
export async function guideNetwork(t: Scope): Promise<(name: string, n: number) => GuideMachine> {
  // Only one test has this port, so it makes the addresses unique.
  const claim = await freePort();
  const network = `127.${claim >> 8}.${claim & 255}`;
  const directory = memoryDirectory(t);
  return (name, n) => new GuideMachine(t, { name, n, network, root: join(directory, String(n)) });
}

export class GuideMachine {
  readonly name: string;
  readonly root: string;
  readonly #scope: Scope;
  readonly #n: number;
  readonly #network: string;
  /** By the name of the role. */
  readonly #processes = new Map<string, Running>();

  constructor(scope: Scope, { name, n, network, root }: { name: string; n: number; network: string; root: string }) {
    this.name = name;
    this.root = root;
    this.#scope = scope;
    this.#n = n;
    this.#network = network;
    this.#install();
  }

  #install(): void {
    for (const path of packageDirectories) mkdirSync(this.local(path), { recursive: true });
    writeFileSync(this.local('/etc/rollcall/rollcall.env'), read('deploy/env/rollcall.env'));
  }

  /** The machine dies, and a new one with the package gets its name and address. The reader's own files stay. */
  async reinstall(): Promise<void> {
    for (const running of this.#processes.values()) await running.end('SIGKILL');
    for (const path of ['/etc/', '/run/', '/var/lib/']) rmSync(this.local(path), { recursive: true });
    this.#install();
  }

  /** The address as the guides write it. */
  get address(): string {
    return `10.0.0.${this.#n}`;
  }

  /** Replaces the paths and addresses of the guides by those of this machine. */
  local(text: string): string {
    return text
      .replace(/(?<![\w.])\/(?:etc|var|run)\//g, (path) => `${this.root}${path}`)
      .replace(/\b127\.0\.0\.1\b/g, `${this.#network}.${100 + this.#n}`)
      .replace(/\b10\.0\.0\.(?=\d)/g, `${this.#network}.`);
  }

  process(role: 'server' | 'host'): Running {
    return this.#processes.get(role)!;
  }

  /** Runs one command of a guide, and returns what it printed. Rejects if it fails. */
  async run(command: string): Promise<string> {
    const [program, ...words] = command.split(' ');
    if (program === 'systemctl') return this.#systemctl(words).then(() => '');
    if (!programs.includes(program!)) throw new Error(`translate this command, or list it as not run: ${command}`);
    const line = this.local(command).replace(/^chown -R rollcall(-server)?:/, `chown -R ${process.getuid!()}`);
    if (/^rollcall (server|host) /.test(command)) return this.#start(words[0]!, line, {}).then(() => '');
    return this.#finish(line, line.includes('--endpoints') ? {} : this.#clusterVariables());
  }

  async #systemctl(words: readonly string[]): Promise<void> {
    const units = words.filter((word) => word.startsWith('rollcall-'));
    const verb = words.filter((word) => !units.includes(word)).join(' ');
    if (!['enable', 'enable --now', 'start', 'start --no-block', 'restart', 'stop'].includes(verb)) {
      throw new Error(`translate this command, or list it as not run: systemctl ${verb}`);
    }
    for (const unit of units) {
      const { line, variables } = this.#unit(unit);
      const role = line.split(' ')[1]!;
      if (verb === 'stop' || verb === 'restart') await this.#processes.get(role)?.end('SIGTERM');
      if (verb === 'stop' || verb === 'enable' || this.#isRunning(role)) continue;
      // A backup runs once, as soon as the cluster lets it succeed.
      if (unit.startsWith('rollcall-backup')) {
        await eventually(unit, () => this.#finish(line, { ...this.#clusterVariables(), ...variables }));
      } else await this.#start(role, line, variables, verb.endsWith('--no-block'));
    }
  }

  #isRunning(role: string): boolean {
    const child = this.#processes.get(role)?.child;
    return child?.exitCode === null && child.signalCode === null;
  }

  #unit(name: string): { line: string; variables: Variables } {
    const unit = this.local(read(`deploy/systemd/${name.replace(/\.timer$/, '')}.service`));
    const values = (key: string): string[] =>
      [...unit.matchAll(new RegExp(`^${key}=-?(.*)`, 'gm'))].map(([, value]) => value!);
    for (const path of values('StateDirectory')) mkdirSync(this.local(`/var/lib/${path}`), { recursive: true });
    const own = readEnvironmentFile(values('Environment').join('\n').replaceAll(' ', '\n')).variables;
    return {
      line: values('ExecStart')[0]!.replace(/^\S*\//, ''),
      variables: Object.assign({}, own, ...values('EnvironmentFile').map(variablesIn)),
    };
  }

  async #start(role: string, line: string, variables: Variables, inBackground = false): Promise<void> {
    const joins = /--(init|join)\b/.test(line) || 'ROLLCALL_INIT' in variables || 'ROLLCALL_JOIN' in variables;
    const running = this.#spawn(line, { ...this.#defaults(role, joins), ...variables });
    this.#processes.set(role, running);
    if (!inBackground) await running.waitFor('ready');
  }

  #defaults(role: string, joins: boolean): Variables {
    if (role === 'host') {
      return {
        ROLLCALL_HOST_NODE: this.name,
        ROLLCALL_HOST_ADVERTISE: this.local(this.address),
        ROLLCALL_HOST_HTTP_ADDR: this.local('127.0.0.1:8500'),
        ROLLCALL_HOST_DNS_LISTEN: this.local('127.0.0.1:8600'),
        ROLLCALL_HOST_PROXY_LISTEN_ADDR: this.local('127.0.0.1:23790'),
        ROLLCALL_HOST_DATACENTER_DIR: this.local('/etc/rollcall/datacenters'),
      };
    }
    if (joins) return { ROLLCALL_NAME: this.name, ROLLCALL_ADDRESS: this.local(this.address) };
    return { ROLLCALL_LISTEN_PEER_URLS: this.local('http://127.0.0.1:2380') };
  }

  /** What a command finds at the paths of the package; see "Which cluster" in docs/reference/client.md. */
  #clusterVariables(): Variables {
    const file = (path: string): Variables => variablesIn(this.local(path));
    const ownMember = file('/etc/rollcall/rollcall.env').ROLLCALL_ADVERTISE_CLIENT_URLS;
    return {
      ROLLCALL_ENDPOINTS: ownMember ?? this.local('127.0.0.1:2379'),
      ROLLCALL_DATACENTER_DIR: this.local('/etc/rollcall/datacenters'),
      // The defaults are too short for a machine that runs other tests.
      ROLLCALL_DIAL_TIMEOUT: '20s',
      ROLLCALL_COMMAND_TIMEOUT: '30s',
      ...file('/var/lib/rollcall/agent/client.env'),
      ...file('/var/lib/rollcall/server/admin.env'),
    };
  }

  async #finish(line: string, variables: Variables): Promise<string> {
    // A command that is repeated fails now and then; its error has the output.
    const running = this.#spawn(line, variables, { teardown: (end) => this.#scope.teardown(end) });
    const { code } = await running.ended;
    if (code !== 0) throw new Error(`${this.name}$ ${line}\nexits with ${code}:\n${running.output()}`);
    return running.stdout;
  }

  #spawn(line: string, variables: Variables, scope: Scope = this.#scope): Running {
    const PATH = [dirname(rollcallBin), dirname(process.execPath), process.env.PATH].join(':');
    return spawnProgram(scope, ['bash', '-c', `cd '${this.root}' && exec ${line}`], { ...variables, PATH });
  }
}

function variablesIn(path: string): Variables {
  return existsSync(path) ? readEnvironmentFile(readFileSync(path, 'utf8')).variables : {};
}
