// Finds the open TCP connections of this machine that a plan does not admit, and closes them with `ss`.
// Rules act only on packets, so they neither end nor see a connection that is idle.

import { hostNetwork } from '../../../common/host/host-network.ts';
import { canonicalAddress } from '../../../common/host/network.ts';
import { runTool } from '../../../common/host/run-tool.ts';
import type { Endpoint } from '../../../registry/records/intentions/guard-records.ts';
import { cannotClose, type DeniedPacket, endpointText, type FirewallRule, type Plan, type Sender } from '../plan.ts';
import { ownAddressTest, Verdicts } from '../verdict.ts';
import { type End, readTracked, resetForwarded, type Tracked } from './forwarded-connections.ts';
import { readAnswered } from './kernel-table.ts';
import { outsideRefusals } from './outside-peers.ts';
import { portsOf, sendersMax } from './ruleset.ts';

/** The kernel takes a filter of up to 64 KiB. */
const termsMax = 250;
const states = ['established', 'close-wait', 'fin-wait-1', 'fin-wait-2'].flatMap((state) => ['state', state]);
const withoutConntrack =
  'cannot find or end the idle connections of containers; install the package conntrack, or conntrack-tools on RHEL';

interface OpenSocket {
  readonly local: Endpoint;
  readonly peer: Endpoint;
  readonly user: number;
}

interface Denied {
  readonly door: FirewallRule;
  readonly sender: Sender;
  /** As in `readAnswered`. */
  readonly tuple: string;
  /** Selects it for `ss`. */
  readonly filter: string;
}

interface Sweep {
  readonly knocks: DeniedPacket[];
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
  await runSs(
    '--kill',
    due.map(({ filter }) => filter),
  );
  // `ss` says nothing if the kernel cannot close sockets.
  const left = due.length === 0 ? [] : (await findDenied(plan, translated)).filter(({ door }) => door.isEnforced);
  await resetForwarded(forwarded.filter(({ door }) => door.isEnforced));
  const senders = new Map<number, Set<Sender>>();
  for (const { door, sender } of [...denied, ...forwarded])
    senders.set(door.id, (senders.get(door.id) ?? new Set<Sender>()).add(sender));
  const knocks = [...senders].flatMap(([door, all]) =>
    [...all].slice(0, sendersMax).map((sender) => ({ door, sender, ageMs: 0 })),
  );
  const unclosed = [...new Set(left.map(({ door }) => door.id))];
  const limitation = left.length > 0 ? cannotClose : tracked === undefined ? withoutConntrack : undefined;
  return { knocks, closed: due.length - left.length, unclosed, limitation };
}

async function findDenied(plan: Plan, translated: readonly Tracked[]): Promise<Denied[]> {
  const ports = [...portsOf(plan.doors), ...translated.map(({ client }) => client.peer.port)];
  const lines = await runSs(
    '--extended',
    ports.map((port) => `sport = :${port} or dport = :${port}`),
  );
  const keyOf = ({ peer, place }: End): string => `${endpointText(place)} ${endpointText(peer)}`;
  const byEnd = new Map(translated.flatMap((it) => [it.client, it.server].map((end) => [keyOf(end), it] as const)));
  const sockets = lines.flatMap((line) => parseSocket(line) ?? []);
  const addresses = [...hostNetwork.addresses(), ...new Set(sockets.map(({ local }) => local.address))];
  const [verdicts, isOwn] = [new Verdicts(plan, addresses), ownAddressTest(addresses)];
  const ifOutside = outsideRefusals(hostNetwork);
  const judge = async ({ local, peer, user }: OpenSocket): Promise<Denied[]> => {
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
function parseSocket(line: string): OpenSocket | undefined {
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

function textOf({ address }: Endpoint): string {
  return address.includes(':') ? `[${address}]` : address;
}
