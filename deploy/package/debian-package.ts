// The Debian package (deb(5)): control files and the system tree. It starts nothing that has not
// been configured; after an upgrade it restarts what was running.

import { createHash } from 'node:crypto';
import { roleNames } from '../../bin/roles.ts';
import { arArchive } from './ar.ts';
import { FileTree, tarOf } from './file-tree.ts';
import type { Architecture } from './parts.ts';
import { zstd } from './zstd.ts';

export const debianArchitecture: Readonly<Record<Architecture, string>> = { x64: 'amd64', arm64: 'arm64' };

export interface DebianPackageOptions {
  readonly version: string;
  readonly architecture: Architecture;
  readonly mtime: number;
  /** 1 to 22. */
  readonly compression: number;
}

/** Where the package keeps what it puts into /etc/rollcall. */
const templates = 'usr/share/rollcall/etc';

export async function debianPackage(installed: FileTree, options: DebianPackageOptions): Promise<Buffer> {
  const { version, architecture, mtime, compression } = options;
  const tree = installed.select((path) => path.replace(/^etc\/rollcall\/(?=[^/]*\.env$)/, `${templates}/`));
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
Suggests: etcd-client
Section: net
Priority: optional
Description: service discovery with an etcd v3 core
 Programs register their services with an agent on their host, resolve
 services over DNS, and reach them through a local proxy. One unit,
 rollcall-host, runs all three. Three or five core nodes keep the registry
 and also serve etcd clients.
 .
 This package contains its own Node.js.
`;
}

const unit = (name: string): string => `rollcall-${name}.service`;
const units = roleNames.map(unit).join(' ');

/**
 * Without systemd, for instance in a container, the units are only files.
 *
 * The settings are no conffiles. Every host changes them, and releases add options to them: dpkg
 * would ask which version to keep, and an unattended upgrade would end there, half done.
 */
const postinst = `#!/bin/sh
set -e
if [ "$1" = configure ]; then
  # Settings that were changed or deleted here stay so, and a file keeps its mode: it may hold
  # passwords. "given" is what the package wrote last.
  mkdir -p /var/lib/rollcall/etc
  for new in /${templates}/*.env; do
    file=/etc/rollcall/\${new##*/} given=/var/lib/rollcall/etc/\${new##*/}
    if [ -e "$given" ]; then
      cmp -s "$given" "$file" || continue
      cp "$new" "$file"
    else
      [ ! -e "$file" ] || continue
      cp -p "$new" "$file"
    fi
    cp "$new" "$given"
  done
  getent passwd rollcall >/dev/null ||
    useradd --system --user-group --home-dir /var/lib/rollcall --no-create-home --shell /usr/sbin/nologin rollcall
  if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    # An upgrade: $2 is the version before. One after the other, so that each is back soon. The core
    # node is first, because the others use it. If it does not come back, for instance without a
    # majority, they still answer, and systemctl has said what is wrong.
    if [ -n "$2" ]; then
      for unit in ${units}; do systemctl try-restart "$unit" || true; done
    fi
  fi
fi
`;

const prerm = `#!/bin/sh
set -e
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
  systemctl --no-reload disable --now ${units} rollcall-backup.timer
fi
`;

const postrm = `#!/bin/sh
set -e
if [ "$1" = purge ]; then
  rm -rf /var/lib/rollcall /var/log/rollcall /etc/rollcall
  if getent passwd rollcall >/dev/null; then userdel rollcall; fi
fi
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
`;
