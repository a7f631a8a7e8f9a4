// Adapter: finds and closes TCP connections with `ss`, which has the kernel select them, and reads what it tracks for NAT.

import { existsSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { canonicalAddress } from '../host/network.ts';
import { runTool } from '../host/run-tool.ts';
import { codeOf } from '../runtime/error-text.ts';
import type { KernelSocket } from './sockets.ts';

/** The kernel takes a filter of up to 64 KiB. */
export const termsMax = 250;

export const states = ['established', 'close-wait', 'fin-wait-1', 'fin-wait-2'].flatMap((state) => ['state', state]);

export type TcpConnection = Pick<KernelSocket, 'local' | 'peer' | 'user'>;

/** Those with one of these ports at either end. */
export async function connectionsAt(ports: readonly number[]): Promise<TcpConnection[]> {
  const lines = await runSs(
    '--extended',
    ports.map((port) => `sport = :${port} or dport = :${port}`),
  );
  return lines.flatMap((line) => parseSocket(line) ?? []);
}

/** `filters` are in the language of ss(8). It says nothing if the kernel cannot close sockets. */
export async function closeConnections(filters: readonly string[]): Promise<void> {
  await runSs('--kill', filters);
}

/** Rejects if `ss` is not installed. */
export async function requireSs(): Promise<void> {
  await runTool({ argv: ['ss', '--version'] });
}

/** Without a term it does nothing, because an empty filter would select every socket. */
async function runSs(flag: string, repeated: readonly string[]): Promise<string[]> {
  const terms = [...new Set(repeated)].map((term) => `( ${term} )`);
  let output = '';
  for (let at = 0; at < terms.length; at += termsMax) {
    const filter = terms.slice(at, at + termsMax).join(' or ');
    output += await runTool({
      argv: ['ss', '--tcp', '--numeric', '--no-header', flag, ...states, ...filter.split(' ')],
    });
  }
  return output.split('\n');
}

/** `ESTAB 0 0 10.0.0.1:5432 [::ffff:10.0.0.2]:40000 uid:1000 ino:4711`. Root has no `uid`. */
function parseSocket(line: string): TcpConnection | undefined {
  const words = line.trim().split(/\s+/);
  const [local, peer] = words.slice(3, 5).map((word) => {
    const colon = word.lastIndexOf(':');
    const address = canonicalAddress(word.slice(0, colon).replace(/[[\]]/g, ''));
    return address === undefined ? undefined : { address, port: Number(word.slice(colon + 1)) };
  });
  // Its program has closed it already.
  if (words[0]!.startsWith('FIN') && words.includes('ino:0')) return undefined;
  const user = words
    .slice(5, 7)
    .find((word) => word.startsWith('uid:'))
    ?.slice(4);
  return local && peer && { local, peer, user: Number(user ?? 0) };
}

export const trackedFile = '/proc/self/net/nf_conntrack';

/** Some kernels lack the file, and then need the program `conntrack`. */
export async function trackedLines(): Promise<AsyncIterable<string> | readonly string[] | undefined> {
  if (existsSync(trackedFile)) return (await open(trackedFile)).readLines();
  const forwards = !(await readFile('/proc/sys/net/ipv4/ip_forward', 'latin1')).startsWith('0');
  return runTool({ argv: ['conntrack', '--dump', '--proto', 'tcp', '--state', 'ESTABLISHED'] }).then(
    (output) => output.split('\n'),
    (error: unknown) => (!forwards ? [] : codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)),
  );
}

/** Where UDP sockets wait at port 53: addresses, perhaps with an interface, and `*` for all of IPv4. */
export async function readPort53(): Promise<string[]> {
  const listed = await runTool({ argv: ['ss', '--no-header', '--udp', '--listening', '--numeric', 'sport = :53'] });
  const sockets = listed.split(/\s+/).filter((word) => word.endsWith(':53'));
  const hosts = sockets.map((word) => word.slice(0, -':53'.length).replace(/[[\]]|%lo$/g, ''));
  return hosts.map((host) => (host === '0.0.0.0' ? '*' : host));
}
