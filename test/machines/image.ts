// Builds the disk of a Debian with its own kernel, and keeps it for later runs. This is the only step that downloads
// anything for a guest. Packages and settings are cached apart, so a changed setting installs nothing again.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { execute } from '../harness/rollcall.ts';

export interface Recipe {
  readonly suite: 'bookworm' | 'trixie';
  readonly packages: readonly string[];
  /** Only downloaded, so that `apt install` works without a network. */
  readonly downloads: readonly string[];
  /** A script that runs inside the new system, and does what an installer would. */
  readonly settings: string;
}

const cache = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'rollcall/machines');
const buildMs = 30 * 60_000;
const system = 'linux-image-cloud-amd64 systemd-sysv udev dbus iproute2 procps adduser';
const forTests = 'qemu-guest-agent curl busybox-static';
/** Under emulation, apt needs minutes to read all packages of Debian. */
const shortLists = `apt-cache show --no-all-versions $(ls /var/cache/apt/archives | sed -n 's/_.*//p') > /tmp/list
    for list in /var/lib/apt/lists/*_Packages; do cp /tmp/list $list; done; rm -f /var/lib/apt/lists/*Translation* /var/cache/apt/*.bin`;

/** Resolves with a directory that has `kernel`, `initrd` and `disk`. */
export async function imageOf({ downloads, packages, settings, suite }: Recipe): Promise<string> {
  const installed = await cached(`mmdebstrap --variant=minbase --dpkgopt=force-unsafe-io --skip=cleanup/apt \\
    --include='${system} ${forTests} ${packages.join(' ')}' \\
    --customize-hook='chroot "$1" sh -c "apt-get clean && apt-get install --yes --download-only ${downloads.join(' ')}"' \\
    ${suite} root.tar http://deb.debian.org/debian`);
  return cached(`mkdir root; tar xf '${installed}/root.tar' --numeric-owner --xattrs -C root
    chroot root sh -e <<'SETTINGS'
    echo machine-1 > /etc/hostname
    printf '127.0.0.1 localhost\\n127.0.1.1 machine-1\\n' > /etc/hosts
    rm -f /etc/resolv.conf
    ${shortLists}
    systemctl mask apt-daily.timer apt-daily-upgrade.timer
    ${settings}\nSETTINGS
    cp root/boot/vmlinuz-* kernel; cp root/boot/initrd.img-* initrd
    mkfs.ext4 -q -d root disk 4G; rm -rf root`);
}

/** The directory in which this script has run to its end. Its mounts are private, so none outlives it. */
export async function cached(script: string): Promise<string> {
  const directory = join(cache, createHash('sha256').update(script).digest('hex').slice(0, 16));
  if (existsSync(directory)) return directory;
  const partial = `${directory}.${process.pid}`;
  mkdirSync(partial, { recursive: true });
  const args = ['--mount', '--propagation=private', `--wd=${partial}`, 'sh', '-ec', script];
  const { code, stderr } = await execute('unshare', args, { timeoutMs: buildMs });
  if (code !== 0) throw new Error(`cannot build ${partial}: ${stderr.slice(-2_000)}`);
  renameSync(partial, directory);
  return directory;
}
