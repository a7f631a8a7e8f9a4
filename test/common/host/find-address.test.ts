import test from 'ava';
import { type ClusterPlace, findAddress } from '../../../common/host/find-address.ts';
import type { HostNetwork } from '../../../common/host/host-network.ts';

interface Host {
  readonly addresses: readonly string[];
  /** The source address by the beginning of the destination; `default` for all others. */
  readonly routes: Readonly<Record<string, string>>;
  readonly names?: Readonly<Record<string, readonly string[]>>;
}

function networkOf({ addresses, routes, names = {} }: Host): HostNetwork {
  const own = ['127.0.0.1', '::1', ...addresses];
  return {
    addresses: () => own,
    guestAddresses: () => own.filter((address) => address === '172.17.0.1'),
    lookup: async (name) => names[name] ?? [],
    async sourceTo(destination) {
      if (own.includes(destination)) return destination;
      if (destination.startsWith('127.')) return '127.0.0.1';
      const prefix = Object.keys(routes).find((each) => destination.startsWith(each));
      const isSameFamily = routes.default?.includes(':') === destination.includes(':');
      return prefix !== undefined ? routes[prefix] : isSameFamily ? routes.default : undefined;
    },
  };
}

function member(client: string, peer = 'http://localhost:2380') {
  return { clientUrls: [client], peerUrls: [peer] };
}

const loopbackMember = member('http://localhost:2379');
/** Vagrant's NAT interface and Docker's bridge come first, the cluster's network last. */
const host: Host = {
  addresses: ['10.0.2.15', '172.17.0.1', '10.1.2.3', 'fe80::1'],
  routes: { '10.1.': '10.1.2.3', '172.17.': '172.17.0.1', default: '10.0.2.15' },
  names: { 'core.example': ['2001:db8::9', '10.1.2.9'], localhost: ['127.0.0.1'], me: ['127.0.1.1'] },
};

const cases: readonly (readonly [title: string, host: Host, place: ClusterPlace, address: string | undefined])[] = [
  ['the way to the cluster', host, { endpoints: ['http://10.1.2.9:2379'], members: [] }, '10.1.2.3'],
  [
    'a name, of whose addresses one has a route',
    host,
    { endpoints: ['https://core.example:2379'], members: [] },
    '10.1.2.3',
  ],
  [
    'a member on this host says where it is',
    host,
    { endpoints: ['http://127.0.0.1:2379'], members: [member('http://10.1.2.3:2379')] },
    '10.1.2.3',
  ],
  [
    'through a proxy or tunnel on this host, the members say where the cluster is',
    host,
    {
      endpoints: ['http://localhost:23790'],
      members: [member('http://10.1.2.8:2379'), member('http://10.1.2.9:2379')],
    },
    '10.1.2.3',
  ],
  [
    'through a Unix socket',
    host,
    { endpoints: ['unix:///run/core.sock'], members: [member('unix:///run/core.sock', 'http://10.1.2.3:2380')] },
    '10.1.2.3',
  ],
  [
    'the whole cluster is on loopback',
    host,
    { endpoints: ['http://127.0.0.1:2379'], members: [loopbackMember] },
    '127.0.0.1',
  ],
  [
    'the whole cluster is on loopback, IPv6',
    host,
    { endpoints: ['http://[::1]:2379'], members: [member('http://[::1]:2379')] },
    '::1',
  ],
  [
    'a proxy that answers with itself is no cluster on loopback: the default route',
    host,
    { endpoints: ['http://127.0.0.1:23790'], members: [{ clientUrls: ['http://127.0.0.1:23790'], peerUrls: [] }] },
    '10.0.2.15',
  ],
  [
    'a name that leads to loopback on this host only',
    host,
    { endpoints: ['http://me:2379'], members: [member('http://me:2379', 'http://me:2380')] },
    '10.0.2.15',
  ],
  [
    'the address in use stays when the client moves on to an endpoint on another network',
    host,
    {
      endpoints: ['http://172.17.0.5:2379'],
      members: [],
      current: { address: '10.1.2.3', endpoints: ['http://172.17.0.5:2379', 'http://10.1.2.9:2379'] },
    },
    '10.1.2.3',
  ],
  [
    'the address in use does not stay when the host has lost it',
    host,
    {
      endpoints: ['http://10.1.2.9:2379'],
      members: [],
      current: { address: '10.1.2.2', endpoints: ['http://10.1.2.9:2379'] },
    },
    '10.1.2.3',
  ],
  [
    'loopback does not stay when the cluster grows',
    host,
    {
      endpoints: ['http://127.0.0.1:2379'],
      members: [loopbackMember, member('http://10.1.2.9:2379')],
      current: { address: '127.0.0.1', endpoints: ['http://127.0.0.1:2379'] },
    },
    '10.1.2.3',
  ],
  [
    'no default route, one card',
    { addresses: ['10.1.2.3', 'fe80::1', 'fd00::3'], routes: {} },
    { endpoints: ['unix:///x'], members: [] },
    '10.1.2.3',
  ],
  [
    'no default route, several cards: nobody guesses',
    { ...host, routes: {} },
    { endpoints: ['unix:///x'], members: [] },
    undefined,
  ],
  [
    'nothing but link-local addresses, and the cluster is elsewhere',
    { addresses: ['fe80::1', '169.254.3.4'], routes: { 'fe80::': 'fe80::1' } },
    { endpoints: ['http://[fe80::9]:2379'], members: [member('http://[fe80::9]:2379')] },
    undefined,
  ],
  [
    'a host without any network of its own, and a cluster under names',
    { addresses: [], routes: {}, names: host.names! },
    { endpoints: ['http://me:2379'], members: [member('http://me:2379')] },
    '127.0.0.1',
  ],
  [
    'the bridge of containers is there before the network',
    { addresses: ['172.17.0.1'], routes: {} },
    { endpoints: ['unix:///x'], members: [] },
    undefined,
  ],
  [
    'a self-assigned address has the default route',
    { addresses: ['169.254.3.4'], routes: { default: '169.254.3.4' } },
    { endpoints: ['unix:///x'], members: [] },
    undefined,
  ],
  [
    'a node that joins has no route to the cluster yet',
    { addresses: ['10.0.2.15'], routes: {} },
    { endpoints: ['https://10.1.2.9:2379'], members: [], needsRoute: true },
    undefined,
  ],
  [
    'a host that has lost its network does not change to loopback',
    { addresses: [], routes: {}, names: host.names! },
    {
      endpoints: ['http://me:2379'],
      members: [member('http://me:2379')],
      current: { address: '10.1.2.3', endpoints: [] },
    },
    undefined,
  ],
];

for (const [title, where, place, address] of cases) {
  test(title, async (t) => {
    const finding = await findAddress(place, networkOf(where));
    t.is(finding.address, address, finding.reason);
  });
}
