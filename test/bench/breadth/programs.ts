// The command lines of a core and its edge, for Rollcall and for its peers. All of them keep their data on disk.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CertificateFiles } from '../../harness/certificates.ts';
import { serverArgs } from '../../harness/rollcall.ts';
import { type Product, programOf } from '../products.ts';

export type Role = 'core' | 'edge';
export const portNames = ['core', 'edge', 'peer', 'coreGossip', 'edgeGossip', 'dns', 'recursor', 'checked'] as const;

export interface Place {
  readonly product: Product;
  /** With Consul, the edge is a host or a client agent. With etcd, it is a proxy. */
  readonly peer: 'consul' | 'etcd';
  readonly directory: string;
  readonly ports: Readonly<Record<(typeof portNames)[number], number>>;
  /** Only with TLS and ACLs. The certificate of the HTTP API, which Consul's agents also use for each other. */
  readonly tls: (CertificateFiles & { readonly ca: string }) | undefined;
}

/** Consul's management token. */
export const firstToken = '00000000-0000-4000-8000-000000000001';

export function argvOf(place: Place, role: Role): string[] {
  if (place.product.name === 'consul') return consulAgent(place, role);
  if (role === 'core') return coreNode(place);
  return place.peer === 'consul' ? host(place) : proxy(place);
}

export function urlOf({ ports, tls }: Place, role: Role): string {
  return `${tls ? 'https' : 'http'}://127.0.0.1:${ports[role]}`;
}

/** From `--init`. The host uses them too, because a joined one needs a permission for each node that it registers. */
export function adminFiles({ directory }: Place): Record<'cacert' | 'cert' | 'key', string> {
  const path = (name: string): string => join(directory, 'core', 'tls', `${name}.pem`);
  return { cacert: path('ca'), cert: path('root-cert'), key: path('root-key') };
}

const flags = (values: object): string[] => Object.entries(values).map(([name, value]) => `--${name}=${value}`);

function coreNode({ product, directory, ports, tls }: Place): string[] {
  const [, ...plain] = serverArgs(join(directory, 'core'), { client: ports.core, peer: ports.peer });
  const urls = plain.filter((arg) => !arg.startsWith('--initial-cluster')).map((arg) => arg.replace('http:', 'https:'));
  return [product.command, ...product.prefix, ...(tls ? ['--init', '--address=127.0.0.1', ...urls] : plain)];
}

function proxy(place: Place): string[] {
  const { product, directory, ports } = place;
  const words = product.name === 'etcd' ? ['grpc-proxy', 'start'] : [...programOf(product), 'proxy'];
  const addresses = { endpoints: `127.0.0.1:${ports.core}`, 'listen-addr': `127.0.0.1:${ports.edge}` };
  return [product.command, ...words, ...flags({ ...addresses, 'data-dir': join(directory, 'edge') })];
}

function host(place: Place): string[] {
  const { product, directory, ports, tls } = place;
  const settings = {
    node: 'edge',
    advertise: '127.0.0.1',
    domain: 'consul',
    endpoints: urlOf(place, 'core'),
    'data-dir': join(directory, 'edge'),
    'config-dir': join(directory, 'services'),
    'guard-socket': join(directory, 'guard.sock'),
    'http-addr': `127.0.0.1:${ports.edge}`,
    'proxy-listen-addr': '127.0.0.1:0',
    'dns-listen': `127.0.0.1:${ports.dns}`,
    'dns-recursor': `127.0.0.1:${ports.recursor}`,
    ...(tls && { ...adminFiles(place), 'cert-file': tls.cert, 'key-file': tls.key }),
  };
  return [product.command, ...programOf(product), 'host', ...flags(settings)];
}

function consulAgent({ directory, ports, tls }: Place, role: Role): string[] {
  const api = { http: -1, [tls ? 'https' : 'http']: ports[role], grpc_tls: -1, serf_wan: -1 };
  const server = {
    server: true,
    bootstrap: true,
    performance: { raft_multiplier: 1 },
    ports: { ...api, dns: -1, server: ports.peer, serf_lan: ports.coreGossip },
  };
  const client = {
    retry_join: [`127.0.0.1:${ports.coreGossip}`],
    recursors: [`127.0.0.1:${ports.recursor}`],
    // A host keeps its registrations over a restart, too.
    leave_on_terminate: false,
    limits: { http_max_conns_per_client: 10_000 },
    telemetry: { prometheus_retention_time: '1h' },
    ports: { ...api, dns: ports.dns, serf_lan: ports.edgeGossip },
  };
  const secured = tls && {
    acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: firstToken, agent: firstToken } },
    tls: {
      defaults: { ca_file: tls.ca, cert_file: tls.cert, key_file: tls.key, verify_outgoing: true },
      internal_rpc: { verify_incoming: true },
    },
  };
  const own = { node_name: role, data_dir: join(directory, role), bind_addr: '127.0.0.1', disable_update_check: true };
  const file = join(directory, `${role}.json`);
  writeFileSync(file, JSON.stringify({ ...own, ...(role === 'core' ? server : client), ...secured }));
  const definitions = role === 'edge' ? [`-config-dir=${join(directory, 'services')}`] : [];
  return ['consul', 'agent', `-config-file=${file}`, ...definitions];
}
