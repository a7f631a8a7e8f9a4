// A joined cluster whose machines each have a network namespace, a host and a guard. The core node routes
// between them. Machine number N has the address 10.0.N.2.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine } from '../harness/isolated-machine.ts';
import { type Output, type Running, type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { Unit } from '../harness/unit.ts';
import { range, rollcall } from '../virtual/virtual-world.ts';

export interface HostWishes {
  readonly flags?: readonly string[];
  readonly tokenFlags?: readonly string[];
  readonly hasGuard?: boolean;
  readonly isVirtual?: boolean;
  /** For its data. If a host has joined there, it starts without a token. */
  readonly directory?: string;
}

export class GuardedHost {
  readonly machine: IsolatedMachine;
  readonly address: string;
  readonly guardCommand: readonly string[];
  host!: Unit;
  guard!: Running;

  constructor(machine: IsolatedMachine, address: string, directory: string) {
    this.machine = machine;
    this.address = address;
    this.guardCommand = [...rollcall, 'guard', `--data-dir=${directory}/guard`, `--socket=${directory}/guard.sock`];
  }

  async startGuard(): Promise<void> {
    this.guard = this.machine.start(this.guardCommand);
    await this.guard.waitFor('ready');
  }

  async register(Name: string, Port: number, fields: object = {}): Promise<void> {
    await this.api('agent/service/register', `-X PUT -d '${JSON.stringify({ Name, Port, ...fields })}'`);
  }

  api(path: string, flags = ''): Promise<string> {
    return this.machine.shell(`curl -sS --fail-with-body ${flags} 'http://127.0.0.1:8500/v1/${path}'`);
  }

  /** Waits until clients on this host get so many instances. */
  async sees(service: string, count: number): Promise<void> {
    await eventually(
      `${count} of ${service}`,
      async () => JSON.parse(await this.api(`health/service/${service}?passing`)).length === count,
    );
  }

  /** A machine at 172.17.0.2, whose connections leave with the address of this one. */
  async container(): Promise<IsolatedMachine> {
    await this.machine.shell(`echo 1 > /proc/sys/net/ipv4/ip_forward
      nft 'table ip nat { chain out { type nat hook postrouting priority 100; ip saddr 172.17.0.2 oifname eth0 masquerade; }; }'`);
    return this.machine.attach('docker0', '172.17.0');
  }
}

export class GuardedWorld {
  readonly machine: IsolatedMachine;
  core!: Running;
  readonly #scope: Scope;
  readonly #directory: string;
  #hosts = 0;

  static async create(
    t: Scope,
    { directory = temporaryDirectory(t), coreFlags = [] as string[] } = {},
  ): Promise<GuardedWorld> {
    const world = new GuardedWorld(t, await IsolatedMachine.create(t), directory);
    await world.machine.shell('echo 1 > /proc/sys/net/ipv4/ip_forward; ip address add 10.0.0.1/32 dev lo');
    await world.startCore(...coreFlags);
    return world;
  }

  private constructor(t: Scope, machine: IsolatedMachine, directory: string) {
    this.#scope = t;
    this.machine = machine;
    this.#directory = directory;
  }

  async startCore(...flags: readonly string[]): Promise<void> {
    const urls = [
      ...['listen-client', 'advertise-client'].map((flag) => `--${flag}-urls=https://10.0.0.1:2379`),
      ...['listen-peer', 'initial-advertise-peer'].map((flag) => `--${flag}-urls=https://10.0.0.1:2380`),
    ];
    this.core = this.machine.start([
      ...rollcall,
      'server',
      '--init',
      '--name=core',
      `--data-dir=${this.#directory}`,
      ...urls,
      ...flags,
    ]);
    await this.core.waitFor('ready');
  }

  /** The variables with which a command is root of the cluster. */
  get admin(): Record<string, string> {
    return readEnvironmentFile(readFileSync(join(this.#directory, 'admin.env'), 'utf8')).variables;
  }

  /** Runs a command as root of the cluster. */
  attempt(words: string): Promise<Output> {
    return this.machine.run(
      [...rollcall, ...words.split(' '), '--command-timeout=30s', '--dial-timeout=20s'],
      this.admin,
    );
  }

  /** The same, but it rejects if the command fails. */
  async run(words: string): Promise<string> {
    const { code, stderr, stdout } = await this.attempt(words);
    if (code !== 0) throw new Error(`${words}: ${stdout}${stderr}`);
    return stdout;
  }

  async shows(words: string, pattern: RegExp): Promise<void> {
    let output = '';
    await eventually(
      () => `${pattern} in:\n${output}`,
      async () => {
        output = (await this.attempt(words)).stdout;
        return pattern.test(output);
      },
    );
  }

  async join(
    node: string,
    {
      flags = [],
      hasGuard = true,
      isVirtual,
      tokenFlags = [],
      directory = temporaryDirectory(this.#scope),
    }: HostWishes = {},
  ): Promise<GuardedHost> {
    const number = ++this.#hosts;
    const machine = await this.machine.attach(`lan${number}`, `10.0.${number}`);
    await this.machine.shell(`ip route replace 10.0.${number}.0/24 dev lan${number} src 10.0.0.1`);
    await machine.shell('echo nameserver 127.0.0.1 > /etc/resolv.conf');
    const joined = new GuardedHost(machine, `10.0.${number}.2`, directory);
    if (isVirtual) await machine.shell(`${rollcall.join(' ')} virtual setup --range=${range} --interface=docker0`);
    if (hasGuard) await joined.startGuard();
    const hasJoined = existsSync(join(directory, 'host/tls/machine.json'));
    const token = hasJoined ? undefined : (await this.run(['join-token create', ...tokenFlags].join(' '))).trim();
    joined.host = await Unit.create(this.#scope, [
      ...[...machine.prefix, ...rollcall, 'host', `--node=${node}`, `--data-dir=${directory}/host`],
      ...[`--guard-socket=${directory}/guard.sock`, '--dns-listen=0.0.0.0:53', '--dns-ttl=0s'],
      ...(token ? [`--join=${token}`] : []),
      ...(isVirtual ? [`--virtual-range=${range}`] : []),
      ...flags,
    ]);
    await joined.host.start();
    return joined;
  }
}
