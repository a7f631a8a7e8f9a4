// Adapter: ends the denied connections of containers, whose sockets `ss` cannot reach without the rights
// of root. An end that gets a SYN from its peer answers with an ACK (RFC 5961 section 4). The rules answer that
// of the client with a reset, and the client then resets the server. A connection that the rules admit would survive.

import { existsSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { hostNetwork } from '../../../common/host/host-network.ts';
import { canonicalAddress } from '../../../common/host/network.ts';
import { runTool } from '../../../common/host/run-tool.ts';
import { codeOf } from '../../../common/runtime/error-text.ts';
import type { Place } from '../../../registry/model/guard-records.ts';
import { loadScript } from '../../nft/nft.ts';
import { deleteTable } from '../../nft/script.ts';
import type { Door, Plan } from '../plan.ts';
import { ownAddressTest, Verdicts } from '../verdict.ts';

const trackedFile = '/proc/self/net/nf_conntrack';
const table = 'inet rollcall_reset';
/** Further connections end at their next packet, or at the next call. */
const connectionsMax = 2_000;
const synsPerRound = 500;
/** Linux gives outgoing connections no port from here on. */
const firstPort = 61_000;

/** One end, and the address and port under which it knows the other. */
interface End {
  readonly place: Place;
  readonly peer: Place;
}

export interface Forwarded {
  readonly door: Door;
  readonly sender: string;
  readonly client: End;
  readonly server: End;
}

/** Those that the plan does not admit. NAT tracks them, whatever our rules do. Undefined if nothing can list them. */
export async function findForwarded(plan: Plan): Promise<Forwarded[] | undefined> {
  const lines = plan.doors.length === 0 ? [] : await trackedLines();
  if (lines === undefined) return undefined;
  const addresses = hostNetwork.addresses();
  const [verdicts, isOwn] = [new Verdicts(plan, addresses), ownAddressTest(addresses)];
  const found: Forwarded[] = [];
  for await (const line of lines) {
    if (!line.includes(' ESTABLISHED ') || !verdicts.hasPort(Number(/ dport=(\d+)/.exec(line)?.[1]))) continue;
    const [client, server] = endsOf(line);
    if (client === undefined || server === undefined || isOwn(client.place.address) || isOwn(server.place.address))
      continue;
    const door = verdicts.refusal(client.place.address, client.peer);
    if (door !== undefined && found.length < connectionsMax)
      found.push({ door, sender: client.place.address, client, server });
  }
  return found;
}

export async function resetForwarded(connections: readonly Forwarded[]): Promise<void> {
  await provoke(connections.map(({ client }) => client));
  await provoke(connections.map(({ server }) => server));
}

/** Sends each end a SYN in the name of its peer. A table that exists only meanwhile changes their sources. */
async function provoke(all: readonly End[]): Promise<void> {
  const replace = (content: string): Promise<void> => loadScript(deleteTable(table) + content);
  for (let start = 0; start < all.length; start += synsPerRound) {
    const ends = all.slice(start, start + synsPerRound);
    const rules = ends.map(({ peer, place }, at) => {
      const ip = place.address.includes(':') ? 'ip6' : 'ip';
      const match = `tcp sport ${firstPort + at} ${ip} daddr ${place.address} tcp dport ${place.port} tcp flags & ack == 0`;
      return `${match} meta skuid ${process.getuid!()} notrack ${ip} saddr set ${peer.address} tcp sport set ${peer.port} accept`;
    });
    await replace(
      `table ${table} {\nchain output {\ntype filter hook output priority -290\n${rules.join('\n')}\n}\n}\n`,
    );
    const sockets = ends.map(({ place: { address: host, port } }, at) =>
      connect({ host, port, localPort: firstPort + at }).on('error', () => {}),
    );
    await nextTurn();
    for (const socket of sockets) socket.destroy();
    await replace('');
  }
}

/** Some kernels lack the file, and then need the program `conntrack`. */
async function trackedLines(): Promise<AsyncIterable<string> | readonly string[] | undefined> {
  if ((await readFile('/proc/sys/net/ipv4/ip_forward', 'latin1')).startsWith('0')) return [];
  if (existsSync(trackedFile)) return (await open(trackedFile)).readLines();
  return runTool({ argv: ['conntrack', '--dump', '--proto', 'tcp', '--state', 'ESTABLISHED'] }).then(
    (output) => output.split('\n'),
    (error: unknown) => (codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)),
  );
}

/** A line has `src=… dst=… sport=… dport=…` for the packets of the client, and then for those of the server. */
function endsOf(line: string): End[] {
  return [...line.matchAll(/ src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)/g)].map(([, from, to, fromPort, toPort]) => ({
    place: { address: canonicalAddress(from!)!, port: Number(fromPort) },
    peer: { address: canonicalAddress(to!)!, port: Number(toPort) },
  }));
}
