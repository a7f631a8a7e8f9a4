// Adapter: reads how this machine resolves names. It changes nothing, and needs no privilege.

import { constants, existsSync } from 'node:fs';
import { access, readdir, readFile, readlink } from 'node:fs/promises';
import { formatHostPort } from '../../common/config/host-port.ts';
import { canonicalAddress } from '../../common/host/network.ts';
import { runTool } from '../../common/host/run-tool.ts';
import { readPort53 } from '../../common/linux/connections.ts';
import { commandLine, processFile, processIds, processName } from '../../common/linux/processes.ts';
import { runsSystemd, showUnits, unitStatesIn } from '../../common/linux/systemd.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import type { Machine, Resolved } from './machine.ts';
import { type Files, partNames, parts } from './parts.ts';

const resolvConf = '/etc/resolv.conf';
const units = [
  ...['systemd-resolved', 'systemd-networkd', 'dnsmasq', 'NetworkManager'].map((name) => `${name}.service`),
  ...partNames.flatMap((name) => parts[name].unit ?? []),
];
/** They leave no comment in /etc/resolv.conf. */
const otherWriters = ['udhcpc', 'rdnssd'];
/** The programs that are a kubelet, or contain one. */
const kubelets = ['kubelet', 'kubelite', 'k3s', 'k3s-server', 'k3s-agent'];
/** The settings of kubeadm, k3s and RKE2. */
const kubeletSettings = [
  '/var/lib/kubelet/config.yaml',
  '/etc/rancher/k3s/config.yaml',
  '/etc/rancher/rke2/config.yaml',
];
const programDirectories = ['/usr/sbin', '/usr/bin', '/usr/local/sbin'];

export async function readMachine(): Promise<Machine> {
  const hasSystemd = runsSystemd();
  const states = hasSystemd ? unitStatesIn(await runTool({ argv: showUnits(units) })) : [];
  const active = units.filter((_, index) => states[index]?.ActiveState === 'active');
  const enabled = units.filter((_, index) => states[index]?.UnitFileState === 'enabled');
  const dnsmasq = programDirectories.map((directory) => `${directory}/dnsmasq`).find(existsSync);
  return {
    hasSystemd,
    isDebian: existsSync('/etc/debian_version'),
    active,
    enabled,
    resolvConf: (await textOf(resolvConf)) ?? '',
    linkTarget: await readlink(resolvConf).catch(absent),
    isLocked: await isLocked(),
    nsswitch: (await textOf('/etc/nsswitch.conf')) ?? '',
    resolved: active.includes('systemd-resolved.service') ? await readResolved() : undefined,
    networkManager: active.includes('NetworkManager.service') ? await readNetworkManager() : undefined,
    otherWriter: processIds()
      .map(processName)
      .find((name) => otherWriters.includes(name)),
    port53: hasSystemd ? await readPort53() : [],
    dnsmasq,
    dnsmasqSettings: await readDnsmasqSettings(),
    dnsmasqFault: dnsmasq !== undefined && active.includes('dnsmasq.service') ? await faultOf(dnsmasq) : undefined,
    hasKubelet: await hasKubelet(),
    enforcesSelinux: (await textOf('/sys/fs/selinux/enforce'))?.trim() === '1',
    files: await readFiles(),
  };
}

export async function readFiles(): Promise<Files> {
  const entries = await Promise.all(partNames.map(async (name) => [name, await textOf(parts[name].path)]));
  return Object.fromEntries(entries.filter(([, text]) => text !== undefined));
}

/** Undefined without D-Bus. The comparison after the change then finds what these settings would have prevented. */
async function readResolved(): Promise<Resolved | undefined> {
  const name = 'org.freedesktop.resolve1';
  const properties = ['DNSEx', 'FallbackDNSEx', 'DNSSEC', 'DNSOverTLS'];
  const argv = ['busctl', 'get-property', name, '/org/freedesktop/resolve1', `${name}.Manager`, ...properties];
  const shown = await runTool({ argv }).catch(() => undefined);
  if (shown === undefined) return undefined;
  const [servers = '', fallback = '', dnssec, tls] = shown.split('\n');
  const version = await runTool({ argv: ['resolvectl', '--version'] });
  return {
    version: Number(/\d+/.exec(version)?.[0] ?? 0),
    servers: serversOfProperty(servers),
    fallback: serversOfProperty(fallback),
    usesDnssec: dnssec !== 's "no"',
    usesTls: tls !== 's "no"',
  };
}

/** busctl prints link, family, number of octets, octets, port and name of each: `a(iiayqs) 1 0 2 4 10 0 0 53 0 ""`. */
export function serversOfProperty(line: string): string[] {
  // Numbers and names alternate between the quotes.
  const pieces = line.split(' ').slice(2).join(' ').split('"');
  return Array.from({ length: pieces.length >> 1 }, (_, index) => {
    const [numbers, name] = [pieces[2 * index]!, pieces[2 * index + 1]!];
    const [, , , ...octets] = numbers.trim().split(' ').map(Number);
    const port = octets.pop()!;
    const host = octets.length === 4 ? octets.join('.') : ipv6Text(Buffer.from(octets));
    return (port === 0 ? host : formatHostPort({ host, port })) + (name === '' ? '' : `#${name}`);
  });
}

function ipv6Text(octets: Buffer): string {
  return canonicalAddress(octets.toString('hex').match(/.{4}/g)!.join(':'))!;
}

async function readNetworkManager(): Promise<Machine['networkManager']> {
  const name = 'org.freedesktop.NetworkManager';
  const object = [name, '/org/freedesktop/NetworkManager/DnsManager', `${name}.DnsManager`];
  const shown = await runTool({ argv: ['busctl', 'get-property', ...object, 'Mode', 'RcManager'] });
  const [mode = '', writer = ''] = shown.split('\n').map((line) => line.split('"')[1]);
  if (mode !== 'dnsmasq' && writer !== 'symlink' && writer !== 'file') return undefined;
  return { mode, resolvConf: (await textOf('/run/NetworkManager/resolv.conf')) ?? '' };
}

async function readDnsmasqSettings(): Promise<string> {
  const names = (await readdir('/etc/dnsmasq.d').catch(absent)) ?? [];
  const paths = ['/etc/dnsmasq.conf', ...names.map((name) => `/etc/dnsmasq.d/${name}`)];
  const operators = paths.filter((path) => path !== parts.dnsmasq.path && !path.endsWith('~'));
  return (await Promise.all(operators.map(textOf))).join('\n');
}

/** The units of Debian and RHEL both read this directory, without the leftovers of their package managers. */
function faultOf(dnsmasq: string): Promise<string | undefined> {
  const directory = '--conf-dir=/etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new,.rpmnew,.rpmsave,.rpmorig';
  return runTool({ argv: [dnsmasq, '--test', directory] }).then(() => undefined, messageOf);
}

async function isLocked(): Promise<boolean> {
  const isMounted = processFile('self', 'mounts').includes(` ${resolvConf} `);
  return isMounted || (await access(resolvConf, constants.W_OK).catch(codeOf)) === 'EPERM';
}

/** Whether a kubelet runs or has run here, and has no resolv.conf of its own. */
async function hasKubelet(): Promise<boolean> {
  const commandLines = processIds().flatMap((pid) =>
    kubelets.includes(processName(pid)) ? commandLine(pid).join(' ') : [],
  );
  if (commandLines.length === 0 && !existsSync('/var/lib/kubelet/pods')) return false;
  const settings = [...commandLines, ...(await Promise.all(kubeletSettings.map(textOf)))].join('\n');
  const uncommented = settings.replace(/^ *#.*/gm, '');
  const path = /(?:resolv-conf|resolvConf)[=: "']{1,4}([^\s"']+)/.exec(uncommented)?.[1];
  return path === undefined || path === resolvConf;
}

function textOf(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(absent);
}

/** The file is missing, is of another type, was that of an ended process, or is hidden from a user who may not change it either. */
function absent(error: unknown): undefined {
  if (['ENOENT', 'ENOTDIR', 'EISDIR', 'EINVAL', 'ESRCH', 'EACCES', 'EPERM'].includes(codeOf(error))) return undefined;
  throw error;
}
