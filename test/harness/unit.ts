// What systemd does for a unit with a store of descriptors, for machines on which no systemd can be
// booted: it keeps what the process sends to NOTIFY_SOCKET, and passes it to the next process.
// smoke/booted-debian.test.ts has the real one.

import { closeSync } from 'node:fs';
import { join } from 'node:path';
import { type CLibrary, loadCLibrary } from '../../common/linux/c-library.ts';
import { type UnixMessage, type UnixMessages, unixMessages } from '../../common/linux/unix-messages.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { type Running, type Scope, spawnProgram, temporaryDirectory } from './rollcall.ts';

/** SOCK_DGRAM and SOCK_CLOEXEC. */
const datagrams = 0o2000002;
const lookMs = 5;

export class Unit {
  process!: Running;
  /** False for a unit without FileDescriptorStoreMax. */
  keepsDescriptors = true;
  /** The command of the next start. */
  argv: readonly string[];
  readonly #scope: Scope;
  readonly #path: string;
  readonly #socket: number;
  readonly #messages: UnixMessages;
  #stored: { readonly name: string; readonly fd: number }[] = [];

  /** Nothing runs until `start`. */
  static async create(t: Scope, argv: readonly string[]): Promise<Unit> {
    return new Unit(t, argv, (await loadCLibrary())!);
  }

  private constructor(t: Scope, argv: readonly string[], library: CLibrary) {
    this.argv = argv;
    this.#scope = t;
    this.#path = join(temporaryDirectory(t), 'notify');
    this.#messages = unixMessages(library);
    const socket =
      library.call<(family: number, type: number, protocol: number) => number>('int socket(int, int, int)');
    const bind = library.call<(fd: number, address: Buffer, length: number) => number>(
      'int bind(int, void *, unsigned int)',
    );
    const address = Buffer.from(`\x01\0${this.#path}\0`);
    this.#socket = library.check('socket', socket(1, datagrams, 0));
    library.check('bind', bind(this.#socket, address, address.length));
    const timer = setInterval(() => this.#receive(), lookMs);
    t.teardown(() => {
      clearInterval(timer);
      this.#drop(() => true);
      closeSync(this.#socket);
    });
  }

  /** Does not wait for the process to be ready. `flags` are for this start only. */
  spawn(...flags: readonly string[]): Running {
    this.#receive();
    const env = {
      NOTIFY_SOCKET: this.#path,
      LISTEN_FDS: String(this.#stored.length),
      LISTEN_FDNAMES: this.#stored.map(({ name }) => name).join(':'),
    };
    const argv = ['sh', '-c', 'LISTEN_PID=$$ exec "$@"', 'sh', ...this.argv, ...flags];
    this.process = spawnProgram(
      this.#scope,
      argv,
      env,
      this.#stored.map(({ fd }) => fd),
    );
    return this.process;
  }

  async start(): Promise<void> {
    await this.spawn().waitFor('ready');
  }

  async restart(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await this.process.end(signal);
    await this.start();
  }

  async stop(): Promise<void> {
    await this.process.end('SIGINT');
    this.#receive();
    this.#drop(() => true);
  }

  #receive(): void {
    for (;;) {
      let message: UnixMessage;
      try {
        message = this.#messages.receive(this.#socket, 4096);
      } catch (error) {
        if (codeOf(error) === 'EAGAIN') return;
        throw error;
      }
      const fields = new URLSearchParams(String(message.data).replaceAll('\n', '&'));
      const name = fields.get('FDNAME') ?? '';
      if (fields.has('FDSTOREREMOVE')) this.#drop((stored) => stored === name);
      for (const fd of message.fds) {
        if (fields.has('FDSTORE') && this.keepsDescriptors) this.#stored.push({ name, fd });
        else closeSync(fd);
      }
    }
  }

  #drop(isDropped: (name: string) => boolean): void {
    for (const { fd, name } of this.#stored) if (isDropped(name)) closeSync(fd);
    this.#stored = this.#stored.filter(({ name }) => !isDropped(name));
  }
}
