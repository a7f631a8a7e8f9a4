// A machine with its own kernel under QEMU. Its only network is a link to `outside`, a network namespace without a way
// out, which gives it a lease and knows one other name. Commands go through QEMU's guest agent, so they need no network.

import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, Hopeless } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { nextEvent } from '../harness/next-event.ts';
import { type Output, type Running, type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { acceleratorFor } from './accelerator.ts';

export const [outsideAddress, guestAddress] = ['10.77.0.1', '10.77.0.2'];
/** Only the name server of the network knows it. */
export const otherName = 'intranet.example.org';
/** Emulation is ten to twenty times slower than a machine. */
const patienceMs = 10 * 60_000;
/** The guest agent logs each question, which is costly. */
const poll = { minMs: 300, maxMs: 3_000 };
/**
 * With random addresses, QEMU translates the code of each new process again. Linux may also take a busy emulator for a
 * broken timer. The others only save work.
 */
const forEmulation = 'norandmaps no_timer_check tsc=reliable mitigations=off init_on_alloc=0 cryptomgr.notests';

export function missingGuest(): string | undefined {
  if (process.arch !== 'x64') return 'needs x64';
  return missingIsolation('qemu-system-x86_64', 'qemu-img', 'mmdebstrap', 'mkfs.ext4', 'dnsmasq');
}

interface Status {
  readonly exited: boolean;
  readonly exitcode?: number;
  readonly 'out-data'?: string;
  readonly 'err-data'?: string;
}

export class Guest {
  readonly outside: IsolatedMachine;
  readonly #image: string;
  readonly #directory: string;
  #accelerator: string | undefined;
  #qemu!: Running;
  #socket!: Socket;
  #answers!: AsyncIterator<string>;

  /** Commands start in a directory with a copy of everything in `files`. The image does not change. */
  static async boot(t: Scope, { files, image }: { files: string; image: string }): Promise<Guest> {
    const directory = temporaryDirectory(t);
    const outside = await IsolatedMachine.create(t);
    await outside.shell(`ip tuntap add lan mode tap; ip address add ${outsideAddress}/24 dev lan; ip link set lan up
      qemu-img create -q -f qcow2 -F raw -b '${image}/disk' ${directory}/disk; tar cf ${directory}/files -C ${files} .`);
    // The shortest lease, so that DHCP clients rewrite their files every minute.
    const dhcp = `--dhcp-range=${guestAddress},${guestAddress},2m --dhcp-authoritative --dhcp-ignore-clid --no-ping --leasefile-ro`;
    const dns = `--no-resolv --no-hosts --local=/#/ --host-record=${otherName},${outsideAddress}`;
    outside.start(`dnsmasq --no-daemon --conf-file=/dev/null ${dhcp} ${dns}`.split(' '));
    const guest = new Guest(outside, { directory, image });
    await guest.#powerOn();
    await guest.shell('tar xf /dev/vdb && chmod 755 .');
    return guest;
  }

  private constructor(outside: IsolatedMachine, { directory, image }: { directory: string; image: string }) {
    this.outside = outside;
    this.#directory = directory;
    this.#image = image;
  }

  /** Runs a script as root, which ends at its first error. */
  async run(script: string): Promise<Output> {
    const arg = [String(patienceMs / 1000), 'bash', '-ec', `cd /srv; export HOME=~root\n${script}`];
    const { pid } = await this.#ask<{ pid: number }>('guest-exec', { path: 'timeout', arg, 'capture-output': true });
    for (let pauseMs = poll.minMs; ; pauseMs = Math.min(pauseMs * 1.3, poll.maxMs)) {
      await sleep(pauseMs);
      const status = await this.#ask<Status>('guest-exec-status', { pid });
      const text = (data = ''): string => Buffer.from(data, 'base64').toString();
      if (status.exited)
        return { code: status.exitcode ?? -1, stdout: text(status['out-data']), stderr: text(status['err-data']) };
    }
  }

  /** Resolves with the output of a script, and rejects if it fails. */
  async shell(script: string): Promise<string> {
    const { code, stderr, stdout } = await this.run(script);
    if (code !== 0) throw new Error(`${script}\nended with ${code}:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Repeats a script until it succeeds. */
  soon(script: string): Promise<string> {
    return eventually(script, () => this.shell(script), patienceMs / 3);
  }

  async reboot(): Promise<void> {
    this.#socket.write(`${JSON.stringify({ execute: 'guest-shutdown', arguments: { mode: 'reboot' } })}\n`);
    await eventually('the shutdown', () => this.#qemu.child.exitCode !== null, patienceMs);
    await this.#powerOn();
  }

  async #powerOn(): Promise<void> {
    const path = join(this.#directory, 'agent');
    this.#accelerator ??= await acceleratorFor(join(this.#image, 'kernel'));
    const devices = `-accel ${this.#accelerator} -cpu Nehalem -m 2G -no-reboot -display none -monitor none -serial stdio
      -netdev tap,id=lan,ifname=lan,script=no,downscript=no -device virtio-net-pci,netdev=lan,addr=3,romfile=
      -drive file=${this.#directory}/disk,if=virtio,cache=unsafe -drive file=${this.#directory}/files,format=raw,if=virtio
      -device virtio-rng-pci -device virtio-serial -chardev socket,id=agent,path=${path},server=on,wait=off
      -device virtserialport,chardev=agent,name=org.qemu.guest_agent.0`;
    const qemu = this.outside.start([
      'qemu-system-x86_64',
      ...devices.split(/\s+/),
      ...['-kernel', join(this.#image, 'kernel'), '-initrd', join(this.#image, 'initrd')],
      ...['-append', `root=/dev/vda rw console=ttyS0 loglevel=4 ${forEmulation}`],
    ]);
    this.#qemu = qemu;
    // QEMU keeps the first question until the agent has started.
    this.#socket = await eventually(
      () => `the socket of QEMU:\n${qemu.output()}`,
      () => {
        const socket = connect(path);
        return nextEvent(socket, 'connect').then(() => socket);
      },
    );
    this.#answers = createInterface(this.#socket)[Symbol.asyncIterator]();
    await this.run('systemctl is-system-running --wait');
  }

  /** The agent answers in the order of the questions. */
  async #ask<T>(execute: string, values: object): Promise<T> {
    this.#socket.write(`${JSON.stringify({ execute, arguments: values })}\n`);
    const { done, value } = await this.#answers.next();
    if (done) throw new Hopeless(`the guest has ended:\n${this.#qemu.output().slice(-2_000)}`);
    const answer = JSON.parse(value) as { return: T; error?: { desc: string } };
    if (answer.error !== undefined) throw new Error(`${execute}: ${answer.error.desc}`);
    return answer.return;
  }
}
