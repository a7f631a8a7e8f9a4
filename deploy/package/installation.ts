// What the Debian package and the RPM both do on a host, as lines of a POSIX shell. They start
// nothing that has not been configured; after an upgrade they restart what was running. Without
// systemd, for instance in a container, the units are only files. Each format says when a part runs.

import { roleNames } from '../../bin/roles.ts';
import type { FileTree } from './file-tree.ts';

export const summary = 'service discovery with an etcd v3 core';
export const description = `Programs register their services with an agent on their host, resolve
services over DNS, and reach them through a local proxy. One unit,
rollcall-host, runs all three. Three or five core nodes keep the registry
and also serve etcd clients.

This package contains its own Node.js.`;

/** Each has a group of the same name. The core node and the backup unit run as `serverUser`. */
export const hostUser = 'rollcall';
export const serverUser = 'rollcall-server';

/** Where a package keeps what it puts into /etc/rollcall. */
const templates = 'usr/share/rollcall/etc';
/** The backup unit reads it with the host's group. */
const shared = '/etc/rollcall/rollcall.env';
const clusterLine = '^[^#]*_(ENDPOINTS|DISCOVERY_SRV|LISTEN_CLIENT_URLS)=';
const secretLine = 'rollcall1[.]|(PASSWORD|_(HTTP|AGENT)_TOKEN|WEBHOOK)=.|_USER=.*:|://[^/]*@';
const units = roleNames.map((name) => `rollcall-${name}.service`).join(' ');

/**
 * The settings are not files of the package. Every host changes them, and releases add options to
 * them: dpkg would ask which version to keep, and an unattended upgrade would end there, half done.
 * rpm would rename them at removal.
 */
export function withSettingsAsTemplates(installed: FileTree): FileTree {
  return installed.select((path) => path.replace(/^etc\/rollcall\/(?=[^/]*\.env$)/, `${templates}/`));
}

/** Runs when the new files are in place. `isUpgrade` is a shell condition. */
export function afterInstall(isUpgrade: string): string {
  return `# Either a user or its group may exist already.
for user in ${hostUser} ${serverUser}; do
  getent group "$user" >/dev/null || groupadd --system "$user"
  getent passwd "$user" >/dev/null ||
    useradd --system --gid "$user" --home-dir /var/lib/rollcall --no-create-home --shell /usr/sbin/nologin "$user"
done
# Settings that were changed or deleted here stay so. "given" is what the package wrote last.
mkdir -p /var/lib/rollcall/etc
for new in /${templates}/*.env; do
  file=/etc/rollcall/\${new##*/} given=/var/lib/rollcall/etc/\${new##*/}
  if [ -e "$given" ]; then
    cmp -s "$given" "$file" || continue
    cp "$new" "$file" || continue
  else
    [ ! -e "$file" ] || continue
    cp -p "$new" "$file" || continue
    [ "$file" != ${shared} ] || chgrp ${hostUser} "$file" || true
  fi
  cp "$new" "$given"
done
# No other user may read a file that takes tokens. But on a cluster without joining, their commands
# find the core nodes in the shared file, so that keeps its mode while it has no secret.
for file in /etc/rollcall/rollcall*.env; do
  case $(stat -L -c %a "$file" 2>/dev/null) in '' | *0) continue ;; esac
  if [ "$file" = ${shared} ]; then
    if grep -qE '${clusterLine}' "$file" && ! grep -qE '${secretLine}' "$file"; then continue; fi
    chgrp ${hostUser} "$file" || true
  fi
  chmod o= "$file" && echo "rollcall: closed $file to other users" >&2
done
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  # One after the other, so that each is back soon. The guard and the core node are first, because
  # the others use them. If the core node does not come back, for instance without a majority, they
  # still answer, and systemctl has said what is wrong.
  if ${isUpgrade}; then
    # The rules for virtual addresses may have changed, and the old process would restore the old ones.
    systemctl try-restart rollcall-virtual.service || true
    for unit in rollcall-guard.service ${units}; do
      systemctl try-restart "$unit" || true
    done
  fi
fi`;
}

/** Runs before the old files go, also in an upgrade. `isRemoval` is a shell condition. */
export function beforeRemoval(isRemoval: string): string {
  return `if ${isRemoval} && [ -d /run/systemd/system ]; then
  systemctl --no-reload disable --now ${units} rollcall-backup.timer rollcall-virtual.service rollcall-guard.service || true
  /usr/lib/rollcall/bin/rollcall resolver setup --undo >/dev/null || true
fi`;
}

/** Runs when the program is gone, or when that of another version has replaced it. */
export const afterRemoval = `# After a removal, or a downgrade to a release without the guard, no command could open this machine.
# A program that fails for another reason must not open it.
lacks_guard() {
  [ -e /usr/lib/rollcall/bin/rollcall ] || return 0
  case $(/usr/lib/rollcall/bin/rollcall guard --help 2>&1) in *'unknown command'*) ;; *) return 1 ;; esac
}
if [ -d /var/lib/rollcall-guard ] && lacks_guard; then
  [ ! -d /run/systemd/system ] || systemctl stop rollcall-guard.service 2>/dev/null || true
  if nft delete table inet rollcall_guard 2>/dev/null; then
    echo "rollcall: removed the guard's rules; no intention applies on this machine" >&2
  fi
  # The plan would be out of date at a later installation.
  rm -rf /var/lib/rollcall-guard /run/rollcall-guard /etc/systemd/system/*.wants/rollcall-guard.service || true
fi
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi`;
