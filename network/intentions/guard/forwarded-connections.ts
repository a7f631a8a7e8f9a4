// Adapter: reads where NAT has led the open connections, and ends the denied ones of containers, whose sockets `ss` cannot
// reach without the rights of root. An end that gets a SYN from its peer answers with an ACK (RFC 5961 section 4). The rules answer that
// of the client with a reset, and the client then resets the server. A connection that the rules admit would survive.

import { connect } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { hostNetwork } from '../../../common/host/host-network.ts';
import { canonicalAddress } from '../../../common/host/network.ts';
import { trackedLines } from '../../../common/linux/connections.ts';
import type { Endpoint } from '../../../registry/records/intentions/guard-records.ts';
import { loadScript } from '../../nft/nft.ts';
import { deleteTable } from '../../nft/script.ts';
import { endpointText, type FirewallRule, type Plan } from '../plan.ts';
import { ownAddressTest, Verdicts } from '../verdict.ts';
import { outsideRefusals } from './outside-peers.ts';

const table = 'inet rollcall_reset';
/** Further connections end at their next packet, or at the next call. */
const connectionsMax = 2_000;
/** Further connections that NAT leads to or from a socket of this machine are judged as if it did not. */
const translatedMax = 100_000;
const synsPerRound = 500;
/** Linux gives outgoing connections no port from here on. */
const firstPort = 61_000;

/** One end, and the address and port under which it knows the other. */
export interface End {
  readonly place: Endpoint;
  readonly peer: Endpoint;
}

export interface Tracked {
  readonly client: End;
  readonly server: End;
}

export interface Forwarded extends Tracked {
  readonly door: FirewallRule;
  readonly sender: string;
}

interface TrackedConnections {
  /** Those that the plan does not admit. */
  readonly forwarded: Forwarded[];
  /** Those with a socket on this machine that NAT has led from or to a guarded port. */
  readonly translated: Tracked[];
}

/** NAT tracks its connections, whatever our rules do. Undefined if the machine forwards, and nothing can list them. */
export async function readTracked(plan: Plan): Promise<TrackedConnections | undefined> {
  const lines = plan.doors.length === 0 ? [] : await trackedLines();
  if (lines === undefined) return undefined;
  const addresses = hostNetwork.addresses();
  const [verdicts, isOwn] = [new Verdicts(plan, addresses), ownAddressTest(addresses)];
  const { forwarded, translated }: TrackedConnections = { forwarded: [], translated: [] };
  const ifOutside = outsideRefusals(hostNetwork);
  for await (const line of lines) {
    // The second port is the one that was dialed, and the third the one that was reached.
    const ports = line.includes(' ESTABLISHED ')
      ? Array.from(line.matchAll(/ [sd]port=(\d+)/g), ([, it]) => Number(it))
      : [];
    if (!ports.slice(1, 3).some((port) => verdicts.hasPort(port))) continue;
    const [client, server] = endsOf(line);
    if (client === undefined || server === undefined) continue;
    if (isOwn(client.place.address) || isOwn(server.place.address)) {
      const isTranslated = endpointText(client.peer) !== endpointText(server.place);
      if (isTranslated && translated.length < translatedMax) translated.push({ client, server });
      continue;
    }
    const door =
      (await ifOutside(verdicts.viaDoor(client.peer, server.place), client.place.address)) ??
      verdicts.refusal(client.place.address, client.peer, server.place);
    if (door !== undefined && forwarded.length < connectionsMax)
      forwarded.push({ door, sender: client.place.address, client, server });
  }
  return { forwarded, translated };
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

/** A line has `src=… dst=… sport=… dport=…` for the packets of the client, and then for those of the server. */
function endsOf(line: string): End[] {
  return [...line.matchAll(/ src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)/g)].map(([, from, to, fromPort, toPort]) => ({
    place: { address: canonicalAddress(from!)!, port: Number(fromPort) },
    peer: { address: canonicalAddress(to!)!, port: Number(toPort) },
  }));
}
