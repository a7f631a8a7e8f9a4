// Finds the open TCP connections of this machine that a plan does not admit, and closes them with `ss`.
// Rules act only on packets, so they neither end nor see a connection that is idle.

import { hostNetwork } from '../../../common/host/host-network.ts';
import { closeConnections, connectionsAt, type TcpConnection } from '../../../common/linux/connections.ts';
import type { Endpoint } from '../../../registry/records/intentions/guard-records.ts';
import { cannotClose, type DeniedPacket, endpointText, type FirewallRule, type Plan, type Sender } from '../plan.ts';
import { ownAddressTest, Verdicts } from '../verdict.ts';
import { type End, readTracked, resetForwarded, type Tracked } from './forwarded-connections.ts';
import { readAnswered } from './kernel-table.ts';
import { sendersMax } from './nft-table.ts';
import { outsideRefusals } from './outside-peers.ts';
import { portsOf } from './ruleset.ts';

const withoutConntrack =
  'cannot find or end the idle connections of containers; install the package conntrack, or conntrack-tools on RHEL';

interface Denied {
  readonly door: FirewallRule;
  readonly sender: Sender;
  /** As in `readAnswered`. */
  readonly tuple: string;
  /** Selects it for `ss`. */
  readonly filter: string;
}

interface Sweep {
  readonly denials: DeniedPacket[];
  readonly closed: number;
  /** These two are as in `GuardStatus`. */
  readonly unclosed: readonly number[];
  readonly limitation: string | undefined;
}

export async function closeDenied(given: Plan): Promise<Sweep> {
  const plan = { ...given, doors: given.doors.map((door) => ({ ...door, sources: [...door.sources, ...door.kept] })) };
  const tracked = await readTracked(plan);
  const { forwarded = [], translated = [] } = tracked ?? {};
  const denied = await findDenied(plan, translated);
  const due = denied.filter(({ door }) => door.isEnforced);
  await closeConnections(due.map(({ filter }) => filter));
  const left = due.length === 0 ? [] : (await findDenied(plan, translated)).filter(({ door }) => door.isEnforced);
  await resetForwarded(forwarded.filter(({ door }) => door.isEnforced));
  const senders = new Map<number, Set<Sender>>();
  for (const { door, sender } of [...denied, ...forwarded])
    senders.set(door.id, (senders.get(door.id) ?? new Set<Sender>()).add(sender));
  const denials = [...senders].flatMap(([door, all]) =>
    [...all].slice(0, sendersMax).map((sender) => ({ door, sender, ageMs: 0 })),
  );
  const unclosed = [...new Set(left.map(({ door }) => door.id))];
  const limitation = left.length > 0 ? cannotClose : tracked === undefined ? withoutConntrack : undefined;
  return { denials, closed: due.length - left.length, unclosed, limitation };
}

async function findDenied(plan: Plan, translated: readonly Tracked[]): Promise<Denied[]> {
  const ports = [...portsOf(plan.doors), ...translated.map(({ client }) => client.peer.port)];
  const sockets = await connectionsAt(ports);
  const keyOf = ({ peer, place }: End): string => `${endpointText(place)} ${endpointText(peer)}`;
  const byEnd = new Map(translated.flatMap((it) => [it.client, it.server].map((end) => [keyOf(end), it] as const)));
  const addresses = [...hostNetwork.addresses(), ...new Set(sockets.map(({ local }) => local.address))];
  const [verdicts, isOwn] = [new Verdicts(plan, addresses), ownAddressTest(addresses)];
  const ifOutside = outsideRefusals(hostNetwork);
  const judge = async ({ local, peer, user }: TcpConnection): Promise<Denied[]> => {
    const way = byEnd.get(keyOf({ place: local, peer }));
    const [dialed, reached] = [way?.client.peer, way?.server.place];
    const ofPeer = `src ${textOf(local)}:${local.port} and dst ${textOf(peer)}`;
    const isClient = dialed !== undefined && endpointText(dialed) === endpointText(peer);
    // A connection within the machine is judged at its client, where the user is known.
    const incoming =
      isOwn(peer.address) || isClient
        ? undefined
        : ((await ifOutside(verdicts.viaDoor(dialed ?? local, local), peer.address)) ??
          verdicts.refusal(peer.address, dialed ?? local, local));
    if (incoming !== undefined) {
      // The other connections of a machine that has made a detour may be admitted.
      const filter = way === undefined ? ofPeer : `${ofPeer}:${peer.port}`;
      return [{ door: incoming, sender: peer.address, tuple: `${peer.address} ${peer.port} ${local.port}`, filter }];
    }
    const door = verdicts.refusal(user, peer, isClient ? reached : peer);
    const tuple = `${local.address} ${local.port} ${peer.port}`;
    return door === undefined ? [] : [{ door, sender: user, tuple, filter: `${ofPeer}:${peer.port}` }];
  };
  const denied: Denied[] = [];
  for (const socket of sockets) denied.push(...(await judge(socket)));
  const answered = denied.length === 0 ? new Set() : await readAnswered();
  return denied.filter(({ tuple }) => !answered.has(tuple));
}

function textOf({ address }: Endpoint): string {
  return address.includes(':') ? `[${address}]` : address;
}
