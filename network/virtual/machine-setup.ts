// What `rollcall virtual setup` leaves on a machine, as the host and the commands find it. The facts
// that a program without root cannot read from the firewall are in the alias of the bridge, where
// they last exactly as long as the set-up. Pure.
//
//   id=5f3a09c1d2e4b677 range=198.18.0.0/16 port=986 interfaces=docker0,br-* users=

import { isLoopback } from '../../common/config/host-port.ts';
import { unmappedAddress } from '../../common/host/address-octets.ts';
import { virtualBridge } from '../../common/host/host-network.ts';
import { firstNames } from '../../common/printable-text.ts';
import { Block, parseRange, type VirtualRange } from './range.ts';

/** What the proxy sends to a client of the range's test address. */
export const testGreeting = 'rollcall\n';
/** The label below `virtual` that has that address. */
export const testLabel = '_proxy';

export interface Setup {
  /** Random, and new whenever the bridge is. It names the ledger. */
  readonly id: string;
  readonly range: VirtualRange;
  /** Where the proxy listens, at the gateway address. */
  readonly port: number;
  /** Their clients are admitted. A name may end with `*`. */
  readonly interfaces: readonly string[];
  /** Only these user ids may answer on the port. Empty for a port that needs a privilege. */
  readonly users: readonly number[];
}

export interface Link {
  readonly name: string;
  readonly alias: string;
  readonly addresses: readonly { readonly address: string; readonly bits: number; readonly isDeprecated?: boolean }[];
}

export interface IpRoute {
  /** `default`, or a block. */
  readonly destination: string;
  readonly device: string | undefined;
}

/** Shorter prefixes stand for "everything else", as the two halves that a VPN routes. */
const specificBitsMin = 8;
const overlapsShown = 5;

export function aliasOf({ id, interfaces, port, range, users }: Setup): string {
  return `id=${id} range=${range} port=${port} interfaces=${interfaces.join()} users=${users.join()}`;
}

/** Undefined if the machine has none, or only a part of one. */
export function setupIn(links: readonly Link[]): Setup | undefined {
  const setup = describedSetup(links);
  const addresses = links.find(({ name }) => name === virtualBridge)?.addresses ?? [];
  return addresses.some(({ address }) => address === setup?.range.gateway) ? setup : undefined;
}

/** The set-up in the alias of the bridge, whether or not the bridge still has its address. */
export function describedSetup(links: readonly Link[]): Setup | undefined {
  const bridge = links.find(({ name }) => name === virtualBridge);
  const fields = new URLSearchParams(bridge?.alias.replaceAll(' ', '&'));
  const list = (name: string): string[] => (fields.get(name) ?? '').split(',').filter(Boolean);
  const [id, range, port] = [fields.get('id') ?? '', parseRange(fields.get('range') ?? ''), Number(fields.get('port'))];
  if (typeof range === 'string' || !/^[0-9a-f]+$/.test(id) || !(port > 0)) return undefined;
  return { id, range, port, interfaces: list('interfaces'), users: list('users').map(Number) };
}

export function isNamedBy(pattern: string, name: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}

/** Decides whether an address is of this machine, or in the network of an admitted interface. */
export function admission(links: readonly Link[], { interfaces }: Setup): (client: string) => boolean {
  const own = new Set(links.flatMap(({ addresses }) => addresses.map(({ address }) => address)));
  const networks = links
    .filter(({ name }) => interfaces.some((pattern) => isNamedBy(pattern, name)))
    .flatMap(({ addresses }) => addresses.flatMap(({ address, bits }) => Block.parse(`${address}/${bits}`) ?? []));
  return (client) => {
    const address = unmappedAddress(client.split('%')[0]!);
    return isLoopback(address) || own.has(address) || networks.some((network) => network.has(address));
  };
}

/** The networks and routes that the range would hide: `10.0.0.0/24 on eth0`. */
export function overlapsOf(range: Block, links: readonly Link[], routes: readonly IpRoute[]): string[] {
  const networks = links.flatMap(({ addresses, name }) =>
    addresses.map(({ address, bits }) => ({ destination: `${address}/${bits}`, device: name })),
  );
  const found: { readonly block: Block; readonly device: string | undefined }[] = [];
  for (const { destination, device } of [...networks, ...routes]) {
    const block = Block.parse(destination);
    if (block === undefined || device === virtualBridge || block.bits < specificBitsMin) continue;
    const isNew = !found.some((other) => other.device === device && other.block.overlaps(block));
    if (isNew && block.overlaps(range)) found.push({ block, device });
  }
  return found.map(({ block, device }) => (device === undefined ? String(block) : `${block} on ${device}`));
}

export function overlapText(range: Block, overlaps: readonly string[]): string {
  return `${range} overlaps ${firstNames(overlaps, overlapsShown)}; choose a range that this machine does not use`;
}

/** Where a listener on the proxy's port makes the rules refuse connections to this address: 198.18.7.9 has 127.18.7.9. */
export function signAddressOf(address: string): string {
  return address.replace(/^\d+/, '127');
}

/** The directories of all ledgers of a set-up begin with this, and end with the id of their user. */
export function ledgerPrefix({ id }: Pick<Setup, 'id'>): string {
  return `/dev/shm/rollcall-virtual.${id}.`;
}
