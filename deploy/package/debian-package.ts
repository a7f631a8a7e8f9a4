// The Debian package (deb(5)): control files and the system tree. installation.ts has what its
// scripts do.

import { createHash } from 'node:crypto';
import { constants, zstdCompressSync } from 'node:zlib';
import { arArchive } from './ar.ts';
import { FileTree, tarOf } from './file-tree.ts';
import {
  afterInstall,
  afterRemoval,
  beforeRemoval,
  description,
  hostUser,
  serverUser,
  summary,
  withSettingsAsTemplates,
} from './installation.ts';
import type { Architecture, PackageOptions } from './parts.ts';

export const debianArchitecture: Readonly<Record<Architecture, string>> = { x64: 'amd64', arm64: 'arm64' };

/** It is not in the unit, because it makes a cycle where nftables.service starts after sysinit.target, as on RHEL. */
const earlyGuard = `# Every ordinary service starts after the guard, and has ended before nftables.service flushes the rules.
[Unit]
Before=sysinit.target
`;

export async function debianPackage(installed: FileTree, options: PackageOptions): Promise<Buffer> {
  const { version, architecture, mtime, compression } = options;
  const tree = withSettingsAsTemplates(installed).file(
    'usr/lib/systemd/system/rollcall-guard.service.d/early.conf',
    earlyGuard,
  );
  const sizeKiB = Math.ceil(contents(tree).reduce((sum, [, content]) => sum + content.length, 0) / 1024);
  const control = new FileTree()
    .file('control', controlText(version, debianArchitecture[architecture], sizeKiB))
    .file('md5sums', contents(tree).map(md5Line).join(''))
    .file('postinst', postinst, 0o755)
    .file('prerm', prerm, 0o755)
    .file('postrm', postrm, 0o755);
  const compress = async (part: FileTree): Promise<Buffer> =>
    zstd(await tarOf(part, { mtime, prefix: './' }), compression);
  return arArchive(
    [
      { name: 'debian-binary', content: Buffer.from('2.0\n') },
      { name: 'control.tar.zst', content: await compress(control) },
      { name: 'data.tar.zst', content: await compress(tree) },
    ],
    mtime,
  );
}

function contents(tree: FileTree): (readonly [string, Buffer])[] {
  return tree.entries.flatMap(([path, entry]) => ('content' in entry ? [[path, entry.content] as const] : []));
}

/** What dpkg --verify compares. It has no stronger digest. */
function md5Line([path, content]: readonly [string, Buffer]): string {
  return `${createHash('md5').update(content).digest('hex')}  ${path}\n`;
}

function controlText(version: string, architecture: string, sizeKiB: number): string {
  return `Package: rollcall
Version: ${version.replace('-', '~')}
Architecture: ${architecture}
Maintainer: The Rollcall developers <rollcall@localhost>
Installed-Size: ${sizeKiB}
Depends: libc6 (>= 2.34), libstdc++6 (>= 12), passwd
Suggests: conntrack, etcd-client, iproute2, nftables
Section: net
Priority: optional
Description: ${summary}
${description.replace(/^$/gm, '.').replace(/^/gm, ' ')}
`;
}

/** In an upgrade, $2 is the version before. */
const postinst = `#!/bin/sh
set -e
[ "$1" = configure ] || exit 0
${afterInstall('[ -n "$2" ]')}
`;

const prerm = `#!/bin/sh
set -e
${beforeRemoval('[ "$1" = remove ]')}
`;

const postrm = `#!/bin/sh
set -e
if [ "$1" = purge ]; then
  # A mount point stays, but is emptied.
  rm -rf /var/lib/rollcall /var/log/rollcall /etc/rollcall || true
  # Backups stay.
  rmdir /var/lib/rollcall-backups 2>/dev/null || true
  # ${serverUser} stays too. The next new user would get its number, and with it the backups and
  # any data directory in another place.
  if getent passwd ${hostUser} >/dev/null; then userdel ${hostUser} || true; fi
fi
${afterRemoval}
`;

/** The window is the largest that dpkg accepts. */
function zstd(bytes: Buffer, level: number): Buffer {
  const params = { [constants.ZSTD_c_compressionLevel]: level, [constants.ZSTD_c_windowLog]: 27 };
  return zstdCompressSync(bytes, { params });
}
