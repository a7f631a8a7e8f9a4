// Adapter: gives a new table what the old one knew about open connections, so that they outlast a flush of
// the tracked connections that follows a reload of the firewall. The sockets of the clients still have both ends.

import { runTool, words } from '../../common/host/run-tool.ts';
import { type Pid, threadsOfOtherNetworks } from '../../common/linux/processes.ts';
import { socketStates, socketsSeenBy } from '../../common/linux/sockets.ts';
import type { Endpoint } from '../../registry/records/intentions/guard-records.ts';
import { loadScript } from '../nft/nft.ts';
import type { Setup } from './machine-setup.ts';
import { type Ends, memoryScript, withoutMemory } from './ruleset.ts';

/** Each takes a run of `conntrack`. */
const deletionsMax = 500;

export interface OpenSocket {
  readonly local: Endpoint;
  readonly peer: Endpoint;
}

/** For a table with the full rules. `nftVersion` is the output of `nft --version`. */
export async function restoreTranslations(setup: Setup, nftVersion: string): Promise<void> {
  const own = socketsIn('self', setup);
  if (own.length === 0) return;
  const hasContainers = own.some(({ peer }) => !setup.range.has(peer.address));
  const others = hasContainers ? threadsOfOtherNetworks().flatMap((id) => socketsIn(id, setup)) : [];
  const script = memoryScript(endsOf(setup, own, others), nftVersion);
  // A saved firewall may have brought back other values for the same keys.
  await loadScript(script).catch(() => loadScript(withoutMemory + script));
  await forgetUntranslated(setup);
}

/** `own` are the sockets of the machine, and `others` those of its containers. */
export function endsOf({ port, range }: Setup, own: readonly OpenSocket[], others: readonly OpenSocket[]): Ends[] {
  const textOf = ({ address, port }: Endpoint): string => `${address} ${port}`;
  const isOfProxy = ({ local }: OpenSocket): boolean => local.address === range.gateway && local.port === port;
  const clients = new Map(own.filter(isOfProxy).map(({ peer }) => [textOf(peer), [] as Ends[]]));
  const add = ({ local: client, peer: dialed }: OpenSocket, address: string): void => {
    const seen = { address, port: client.port };
    clients.get(textOf(seen))?.push({ seen, client, dialed });
  };
  for (const socket of own) if (!isOfProxy(socket)) add(socket, socket.peer.address);
  for (const socket of others) add(socket, socket.local.address);
  // Of two clients with one port, the kernel has given one another port, and nothing says which.
  return [...clients.values()].flatMap((found) => (found.length === 1 ? found : []));
}

/** The connections with an end in the range, in the network namespace of a process. */
function socketsIn(pid: Pid, { range }: Setup): OpenSocket[] {
  return socketsSeenBy(pid, 'tcp')
    .filter(({ state }) => state !== socketStates.listen && state !== socketStates.timeWait)
    .filter(({ local, peer }) => range.has(local.address) || range.has(peer.address));
}

/**
 * A packet that was sent between the flush and the return of the rules is tracked without a translation, and so are
 * all its repetitions. A machine without the program `conntrack` has hardly been flushed.
 */
async function forgetUntranslated({ range }: Setup): Promise<void> {
  const conntrack = (text: string): Promise<string> => runTool(words(`conntrack -p tcp ${text}`)).catch(() => '');
  const untranslated = / src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+) .*\[UNREPLIED\] src=\2 /g;
  const entries = [...(await conntrack(`-L -d ${range} --state ESTABLISHED`)).matchAll(untranslated)];
  for (const [, from, to, fromPort, toPort] of entries.slice(0, deletionsMax)) {
    await conntrack(`-D -s ${from} -d ${to} --sport ${fromPort} --dport ${toPort}`);
  }
}
