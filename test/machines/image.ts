// Builds the disk of a Debian with its own kernel, and keeps it for later runs. This is the only step that downloads
// anything for a guest. Packages and settings are cached apart, so a changed setting installs nothing again.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { cached } from '../harness/download-cache.ts';
import { buildRelease, lastRelease, releaseDirectory } from '../harness/releases.ts';

export interface Recipe {
  readonly suite: 'bookworm' | 'trixie' | 'forky';
  readonly packages: readonly string[];
  /** Only downloaded, so that `apt install` works without a network. */
  readonly downloads: readonly string[];
  /** A script that runs inside the new system, and does what an installer would. */
  readonly settings: string;
}

const system = 'linux-image-cloud-amd64 systemd-sysv udev dbus iproute2 procps adduser';
const forTests = 'qemu-guest-agent curl busybox-static default-jre-headless';
/** Under emulation, apt needs minutes to read all packages of Debian. */
const shortLists = `apt-cache show --no-all-versions $(ls /var/cache/apt/archives | sed -n 's/_.*//p') > /tmp/list
    for list in /var/lib/apt/lists/*_Packages; do cp /tmp/list $list; done; rm -f /var/lib/apt/lists/*Translation* /var/cache/apt/*.bin`;

/** Resolves with a directory that has `kernel`, `initrd` and `disk`. */
export async function imageOf({ downloads, packages, settings, suite }: Recipe): Promise<string> {
  // The index of Debian's next release expires after a week, and a mirror may be older. Its signature is still checked.
  const age = suite === 'forky' ? ` --aptopt='Acquire::Check-Valid-Until "false"'` : '';
  const installed = await cached(`mmdebstrap${age} --variant=minbase --dpkgopt=force-unsafe-io --skip=cleanup/apt \\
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

/** The path of the Debian package of the last release. */
export async function olderPackage(): Promise<string> {
  await buildRelease(lastRelease);
  const flags = '--only deb --arch x64 --fast --out "$PWD/packages"';
  const built = await cached(`npm --prefix '${releaseDirectory(lastRelease)}' run package -- ${flags}`);
  return debIn(join(built, 'packages'));
}

export function debIn(directory: string): string {
  return join(directory, readdirSync(directory).find((name) => name.endsWith('.deb'))!);
}
