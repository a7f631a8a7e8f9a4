// The files that a set-up can have, and the commands that lead from one set of them to another.
// choice.ts decides which of them a machine needs. Pure.

import { posix } from 'node:path';
import { resolvedUnitPath } from '../../common/config/forwarding-rules.ts';
import type { Command } from '../../common/host/run-tool.ts';

export const mark = '# Written by "rollcall resolver setup". Its flag --undo removes this file.';
/** Where a machine's own dnsmasq listens. */
export const localServer = '127.0.0.1';
/** The addresses of our dnsmasq. They fill all the lines of /etc/resolv.conf that glibc, musl and Go read. */
export const forwarderServers: readonly string[] = ['127.0.86.1', '127.0.86.2', '127.0.86.3'];
export const profileId = 'rollcall-dns';

/** Its commands are lines of a POSIX shell, and each can be repeated. */
interface Part {
  readonly path: string;
  readonly mode?: string;
  /** The unit that the file defines. */
  readonly unit?: string;
  readonly beforeWrite?: readonly string[];
  readonly afterWrite?: readonly string[];
  readonly beforeDelete?: readonly string[];
  readonly afterDelete?: readonly string[];
}

const forgetFailures = (unit: string): string => `systemctl reset-failed ${unit} 2> /dev/null || true`;
/** systemd would leave a unit stopped that has started too often in the last seconds. */
const restart = (unit: string): string => `${forgetFailures(unit)}; systemctl restart ${unit}`;

function unitPart(path: string): Part {
  const unit = posix.basename(path);
  return {
    path,
    unit,
    // `enable` also makes systemd read the file.
    afterWrite: [`systemctl enable --quiet ${unit}`, restart(unit)],
    beforeDelete: [`systemctl disable --quiet --now ${unit}`, forgetFailures(unit)],
    afterDelete: ['systemctl daemon-reload'],
  };
}

/** A file that another program reads when it is told to. A program that was turned off since stays off. */
function settingsPart(path: string, { of, reload }: { readonly of: string; readonly reload: string }): Part {
  const isInUse = `systemctl is-active --quiet ${of} || systemctl is-failed --quiet ${of}`;
  return { path, afterWrite: [reload], afterDelete: [`if ${isInUse}; then ${reload}; fi`] };
}

/** dhcpcd puts this file before the servers of a lease. */
const head = '/etc/resolv.conf.head';

/**
 * The commands that put `servers` first in /etc/resolv.conf, and those that remove them. `pattern` matches their lines.
 * A link belongs to a resolver that was installed later. A unit may run them, so they have no quote and no backslash.
 */
function listingOf(servers: readonly string[], pattern: string): { add: string[]; remove: string[] } {
  const lines = servers.map((server) => `"nameserver ${server}"`);
  const insert = servers.map((server) => `-e "1i nameserver ${server}"`).join(' ');
  const create = `umask 022; { ${lines.map((line) => `echo ${line};`).join(' ')} }`;
  const drop = `-e "/^nameserver ${pattern}/d"`;
  const add = (file: string): string =>
    `[ -L ${file} ] || if [ -s ${file} ]; then sed -i ${insert} ${drop} ${file}; else ${create} > ${file}; fi`;
  const remove = (file: string): string => `[ -L ${file} ] || [ ! -f ${file} ] || sed -i ${drop} ${file}`;
  return {
    add: [add(head), add('/etc/resolv.conf')],
    remove: [remove(head), `[ -s ${head} ] || rm -f ${head}`, remove('/etc/resolv.conf')],
  };
}

const localListing = listingOf([localServer], `${localServer}$`);
export const forwarderListing = listingOf(forwarderServers, '127[.]0[.]86[.]');
export const releaseAddresses = 'ip address flush dev lo to 127.0.86.0/30';
const forwarder = unitPart('/etc/systemd/system/rollcall-dnsmasq.service');
const resolvedSettings = { of: 'systemd-resolved', reload: 'systemctl reload-or-restart systemd-resolved' };
const profilePath = `/etc/NetworkManager/system-connections/${profileId}.nmconnection`;

/** Name servers come before the parts that list them. */
const table = {
  fallback: settingsPart('/etc/systemd/resolved.conf.d/rollcall-fallback.conf', resolvedSettings),
  delegate: settingsPart('/etc/systemd/dns-delegate.d/rollcall.dns-delegate', resolvedSettings),
  resolved: unitPart(resolvedUnitPath),
  networkd: {
    path: '/etc/systemd/network/00-rollcall.network',
    // A reload may renew the leases of other links, so it is only for a machine whose patterns match one of ours.
    afterWrite: [
      'udevadm settle --timeout=10 2> /dev/null || true',
      'if networkctl list | grep " rollcall" | grep -qE "configur|failed"; then networkctl reload; ' +
        'systemctl try-restart "rollcall-resolved*" "rollcall-virtual*"; fi',
    ],
  },
  dnsmasq: settingsPart('/etc/dnsmasq.d/rollcall.conf', { of: 'dnsmasq', reload: restart('dnsmasq') }),
  plugin: settingsPart('/etc/NetworkManager/dnsmasq.d/rollcall.conf', {
    of: 'NetworkManager',
    reload: 'nmcli general reload dns-full',
  }),
  profile: {
    path: profilePath,
    mode: '600',
    afterWrite: [`nmcli connection load ${profilePath}`, `nmcli connection up ${profileId}`],
    beforeDelete: [`if nmcli connection show ${profileId} > /dev/null; then nmcli connection delete ${profileId}; fi`],
  },
  dhclient: { path: '/etc/dhcp/dhclient-enter-hooks.d/rollcall' },
  listing: { path: '/etc/rollcall/added-nameserver', afterWrite: localListing.add, beforeDelete: localListing.remove },
  // It lists itself. A lease that is renewed during its start must find the hook that is meant for it.
  forwarder: {
    ...forwarder,
    // Only the earlier text knows how the unit has listed itself.
    beforeWrite: [`systemctl stop ${forwarder.unit} 2> /dev/null || true`],
    // After a power failure, the lines may be there although the unit does not run.
    beforeDelete: [...forwarderListing.remove, ...forwarder.beforeDelete!, releaseAddresses],
  },
} satisfies Record<string, Part>;

export type PartName = keyof typeof table;
export const parts: Readonly<Record<PartName, Part>> = table;
export const partNames = Object.keys(table) as PartName[];

/** The text of each file that exists. */
export type Files = { readonly [name in PartName]?: string };

export function isMarked(text: string | undefined): boolean {
  return text?.startsWith(mark) === true;
}

export interface Change {
  readonly from: Files;
  readonly to: Files;
}

/** Whether the change would leave every file as it is. */
export function isDone({ from, to }: Change): boolean {
  return partNames.every((name) => to[name] === (isMarked(from[name]) ? from[name] : undefined));
}

/** The change that puts back what this one replaces or deletes. */
export function reversed({ from, to }: Change): Change {
  const touched = Object.entries(from).filter(([name, text]) => name in to || isMarked(text));
  return { from: to, to: Object.fromEntries(touched) };
}

export function commandsOf({ from, to }: Change): Command[] {
  const obsolete = partNames.filter((name) => isMarked(from[name]) && to[name] === undefined);
  const deletions = obsolete.reverse().flatMap((name) => {
    const { afterDelete = [], beforeDelete = [], path } = parts[name];
    return [...beforeDelete, `rm -f ${path}`, ...afterDelete].map(shell);
  });
  const writes = partNames.flatMap((name) => {
    const [old, text] = [from[name], to[name]];
    if (text === undefined) return [];
    const { afterWrite = [], beforeWrite = [], mode = '644', path } = parts[name];
    // Every program that reads one of these directories skips the names that end with a tilde.
    const next = `${path}.new~`;
    const write = `install -D -m ${mode} /dev/null ${next} && cat > ${next} && sync ${next} && mv ${next} ${path}`;
    return [
      ...(old === undefined || isMarked(old) ? [] : [shell(`cp -p ${path} ${path}~`)]),
      ...beforeWrite.map(shell),
      { ...shell(write), input: text },
      ...afterWrite.map(shell),
    ];
  });
  const commands = [...deletions, ...writes];
  return commands.length === 0 ? [] : [...commands, shell('sync --file-system /etc')];
}

/** systemd gives a unit 90 s to start. */
const timeoutMs = 100_000;

function shell(text: string): Command {
  return { argv: /^[\w ./~-]+$/.test(text) ? text.split(' ') : ['sh', '-c', text], timeoutMs };
}
