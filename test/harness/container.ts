// What a container of our image would be, without an engine: this build in a root directory of its own, on
// a machine of a LAN, with the image's user and variables. Volumes are directories in that root. Its
// mounts exist only in the mount namespace of each process, and are read-only.

import { chmodSync, chownSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { settings } from '../../deploy/package/image.ts';
import { lanIsMissing, type Machine } from './lan.ts';
import { memoryDirectory, type Output, type Running, rollcallBin, type Scope } from './rollcall.ts';
import { missingTools } from './tools.ts';

export const missingContainers = lanIsMissing ?? missingTools('unshare', 'chroot');
const imageUser = 10001;

const project = join(import.meta.dirname, '../..');
const imageVariables = (settings('') as { readonly Env: readonly string[] }).Env;
const node = '/opt/node';
const rollcall = [node, join('/opt/rollcall', relative(project, rollcallBin))];
/** What both the packaged image and that of deploy/Dockerfile have in their PATH. */
const programs: Readonly<Record<string, readonly string[]>> = {
  rollcall,
  node: [node],
};

/** Arguments: root, user, Node.js, project, its node_modules, and the command. */
const enter = `
  set -e
  root=$1 user=$2
  share() { mkdir -p "$root$2"; mount --bind -o ro "$1" "$root$2"; }
  for each in /usr /lib /lib64 /dev; do [ ! -e $each ] || share $each $each; done
  share "$4" /opt/rollcall
  [ "$5" = "$4/node_modules" ] || share "$5" "$5"
  mount --bind -o ro "$3" "$root${node}"
  mount -t proc proc "$root/proc"
  shift 5
  exec chroot --userspec="$user:$user" --groups="$user" "$root" "$@"`;

export class Container {
  readonly machine: Machine;
  readonly #root: string;
  /** Variables besides those of the image. */
  env: Readonly<Record<string, string>> = {};

  constructor(t: Scope, machine: Machine) {
    this.machine = machine;
    this.#root = memoryDirectory(t);
    chmodSync(this.#root, 0o755);
    this.directory('/proc');
    this.write(node, '');
    this.write('/etc/nsswitch.conf', 'hosts: files\n');
    this.setHosts({});
  }

  /** Creates it, and returns its path outside. */
  directory(path: string): string {
    mkdirSync(join(this.#root, path), { recursive: true });
    return join(this.#root, path);
  }

  /** Gives it the volume that the image declares, and returns its path inside. */
  volume(): string {
    chownSync(this.directory('/var/lib/rollcall'), imageUser, imageUser);
    return '/var/lib/rollcall';
  }

  /** Returns the path outside. */
  write(path: string, content: string | Buffer): string {
    this.directory(dirname(path));
    writeFileSync(join(this.#root, path), content);
    return join(this.#root, path);
  }

  /** Addresses by name. No other name resolves. */
  setHosts(hosts: Readonly<Record<string, string>>): void {
    const lines = Object.entries({ localhost: '127.0.0.1', ...hosts }).map(([name, ip]) => `${ip} ${name}\n`);
    this.write('/etc/hosts', lines.join(''));
  }

  start(command: readonly string[]): Running {
    return this.machine.start(this.#argv(command, imageUser));
  }

  run(command: readonly string[], user: number = imageUser): Promise<Output> {
    return this.machine.run(this.#argv(command, user));
  }

  #argv([program = '', ...args]: readonly string[], user: number): string[] {
    const places = [process.execPath, project, realpathSync(join(project, 'node_modules'))];
    const own = Object.entries({ TEST_RUN: process.env.TEST_RUN ?? '', ...this.env }).map((pair) => pair.join('='));
    return [
      ...['unshare', '--mount', '--propagation=private', 'sh', '-c', enter, 'sh', this.#root, String(user), ...places],
      ...['/usr/bin/env', '-i', ...imageVariables, ...own, ...programs[program]!, ...args],
    ];
  }
}
