// An isolated machine with a core node and a host that serves virtual addresses, and small programs
// that act as its instances and clients.

import { join } from 'node:path';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine } from '../harness/isolated-machine.ts';
import {
  type Output,
  type Running,
  rollcallBin,
  type Scope,
  serverArgs,
  temporaryDirectory,
} from '../harness/rollcall.ts';
import { Unit } from '../harness/unit.ts';

export const range = '198.18.0.0/16';
export const domain = 'rollcall.internal';
export const rollcall = [process.execPath, rollcallBin];

/** Prints what the server sends, or the code of the error. */
const dialProgram = `const socket = net.connect(process.argv[2], process.argv[1]).setTimeout(process.argv[3] * 1, () => socket.destroy({ code: 'ETIMEDOUT' }));
  socket.on('error', ({ code }) => process.stdout.write(code)).pipe(process.stdout)`;
/** Prints the address of each name, or the code of the error. */
const resolveProgram = `Promise.all(process.argv.slice(1).map((name) => dns.promises.resolve4(name).catch(({ code }) => code)))
  .then((found) => process.stdout.write(found.join(' ')))`;

export async function dial(from: IsolatedMachine, host: string, port = 5432, withinMs = 30_000): Promise<string> {
  return (await from.run([process.execPath, '-e', dialProgram, host, String(port), String(withinMs)])).stdout;
}

/** `names` are without the domain. */
export async function resolve(from: IsolatedMachine, ...names: readonly string[]): Promise<string[]> {
  const { stdout } = await from.run([
    process.execPath,
    '-e',
    resolveProgram,
    ...names.map((name) => `${name}.${domain}`),
  ]);
  return stdout.split(' ');
}

export class VirtualWorld {
  readonly machine: IsolatedMachine;
  readonly directory: string;
  readonly dataDir: string;
  host!: Unit;
  core!: Running;
  #nextPort = 7_000;

  /** The machine is not set up, and the host has not started. */
  static async create(t: Scope, ...hostFlags: readonly string[]): Promise<VirtualWorld> {
    const world = new VirtualWorld(await IsolatedMachine.create(t), temporaryDirectory(t));
    const flags = [
      `--data-dir=${world.dataDir}`,
      `--virtual-range=${range}`,
      '--dns-listen=0.0.0.0:53',
      '--dns-ttl=0s',
    ];
    world.host = await Unit.create(t, [...world.machine.prefix, ...rollcall, 'host', ...flags, ...hostFlags]);
    world.core = world.machine.start([...rollcall, ...serverArgs('/dev/shm/core', { client: 2379, peer: 2380 })]);
    await world.core.waitFor('ready');
    return world;
  }

  private constructor(machine: IsolatedMachine, directory: string) {
    this.machine = machine;
    this.directory = directory;
    this.dataDir = join(directory, 'host');
  }

  rollcall(...args: readonly string[]): Promise<Output> {
    return this.machine.run([...rollcall, ...args]);
  }

  async setUp(...flags: readonly string[]): Promise<void> {
    const { code, stderr } = await this.rollcall('virtual', 'setup', `--range=${range}`, ...flags);
    if (code !== 0) throw new Error(stderr);
  }

  nextPort(): number {
    return this.#nextPort++;
  }

  /** `instance` is `SERVICE/ID`. */
  async register(instance: string, fields: object): Promise<void> {
    await this.rollcall('put', `/rollcall/services/${instance}`, JSON.stringify({ address: '127.0.0.1', ...fields }));
  }

  /** A server that sends this text to each client. `wrapper` comes before its command. */
  async greeter(text: string, port: number, wrapper: readonly string[] = [], host = '0.0.0.0'): Promise<Running> {
    const program = `net.createServer((socket) => socket.on('error', () => {}).end('${text}')).listen(${port}, '${host}', () => console.log('ready'))`;
    const running = this.machine.start([...wrapper, process.execPath, '-e', program]);
    await running.waitFor('ready');
    return running;
  }

  /** An instance that greets with its own name. */
  async serve(instance: string, fields: object = {}): Promise<Running> {
    const port = this.nextPort();
    const running = await this.greeter(instance, port);
    await this.register(instance, { port, ...fields });
    return running;
  }

  /** Waits until the name has an address. */
  addressOf(name: string): Promise<string> {
    return eventually(`an address for ${name}`, async () =>
      (await resolve(this.machine, name)).find((it) => /^\d/.test(it)),
    );
  }
}
