// The sockets of the role: UDP and TCP on the same address and port, one pair per address, and TLS
// on addresses of its own. Port 0 selects a port that is free for both. If a port is in use or not
// permitted, the StartError names the address and the flag.

import type { AddressInfo } from 'node:net';
import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import { assert } from '../../common/runtime/assert.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { StartError } from '../../common/runtime/role.ts';
import type { Responder } from '../respond/responder.ts';
import type { DnsStats } from '../stats.ts';
import type { DatagramBatches } from './datagram-batches.ts';
import { type TcpLimits, TcpListener } from './tcp-listener.ts';
import { TlsListener, type TlsSecurity } from './tls-listener.ts';
import { listenerFor, type OwnAddresses } from './udp-everywhere.ts';

export interface ListenerOptions {
  readonly responder: Responder;
  readonly stats: DnsStats;
  readonly tcpLimits: TcpLimits;
  /** Undefined where Node's own sockets must do. */
  readonly batches?: DatagramBatches | undefined;
  /** Whether other threads will listen for UDP on the same addresses. That needs `batches`. */
  readonly isShared?: boolean;
  /** Without them, the system chooses the source of responses if a host means all addresses. */
  readonly own?: OwnAddresses | undefined;
  /** For secure addresses. */
  readonly security?: TlsSecurity | undefined;
}

export interface ListenAddress extends HostPort {
  /** DNS over TLS, instead of UDP and TCP. */
  readonly isSecure?: boolean;
}

export interface Listener {
  /** Has the port that was actually bound. */
  readonly address: ListenAddress;
  /** Idempotent. */
  stop(): Promise<void>;
}

/** With port 0: how many ports to try that TCP got but that are in use for UDP. */
const attemptsMax = 20;

/** Opens all `addresses`, or none if one fails. */
export async function openListeners(
  addresses: readonly ListenAddress[],
  options: ListenerOptions,
): Promise<Listener[]> {
  const open: Listener[] = [];
  try {
    for (const address of addresses) open.push(await openAddress(address, options));
    return open;
  } catch (error) {
    await Promise.all(open.map((listener) => listener.stop()));
    throw error;
  }
}

/** All interfaces, IPv4 and IPv6. */
export const everywhere = '::';

async function openAddress(address: ListenAddress, options: ListenerOptions): Promise<Listener> {
  const open = address.isSecure === true ? openTlsListener : openListener;
  try {
    return await open(address, options);
  } catch (error) {
    // Some machines have no IPv6 (the kernel's ipv6.disable=1).
    const isWithoutIpv6 = address.host === '' && error instanceof StartError && codeOf(error.cause) === 'EAFNOSUPPORT';
    if (!isWithoutIpv6) throw error;
    return open({ ...address, host: '0.0.0.0' }, options);
  }
}

async function openTlsListener({ host, port }: HostPort, options: ListenerOptions): Promise<Listener> {
  const { responder, stats, tcpLimits, security } = options;
  assert(security !== undefined, 'an address for DNS over TLS needs a certificate');
  const listener = new TlsListener({ responder, stats, tcpLimits, security });
  await listener.open(host === '' ? everywhere : host, port).catch((error: unknown) => {
    throw startError({ host, port }, { option: '--tls-listen', transport: 'TCP' }, error);
  });
  const bound = (listener.address() as AddressInfo).port;
  return { address: { host, port: bound, isSecure: true }, stop: once(() => listener.stop()) };
}

async function openListener({ host, port }: HostPort, options: ListenerOptions): Promise<Listener> {
  const bindHost = host === '' ? everywhere : host;
  for (let attempt = 1; ; attempt++) {
    const tcp = new TcpListener(options.responder, options.stats, options.tcpLimits);
    await tcp.open(bindHost, port).catch((error: unknown) => {
      throw startError({ host, port }, { option: '--listen', transport: 'TCP' }, error);
    });
    const bound = (tcp.address() as AddressInfo).port;
    const udp = listenerFor({ ...options, host: bindHost }, options.own);
    try {
      await udp.open(bound);
    } catch (error) {
      await Promise.all([tcp.stop(), udp.stop()]);
      if (port === 0 && attempt < attemptsMax && codeOf(error) === 'EADDRINUSE') continue;
      throw startError({ host, port: bound }, { option: '--listen', transport: 'UDP' }, error);
    }
    return { address: { host, port: bound }, stop: once(() => Promise.all([tcp.stop(), udp.stop()])) };
  }
}

function once(stop: () => Promise<unknown>): () => Promise<void> {
  let stopped: Promise<unknown> | undefined;
  return async () => {
    stopped ??= stop();
    await stopped;
  };
}

function codeOf(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error ? String(error.code) : undefined;
}

const reasons: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the address is in use by another process',
  EACCES: 'permission denied; ports below 1024 need CAP_NET_BIND_SERVICE',
  EADDRNOTAVAIL: 'no interface of this machine has the address',
};

const partlyInUse =
  'another process uses this port on at least one address, as systemd-resolved does on 127.0.0.53; list the addresses to use';

function startError(
  address: HostPort,
  { option, transport }: { readonly option: string; readonly transport: string },
  error: unknown,
): StartError {
  const code = codeOf(error) ?? 'error';
  const isEverywhere = ['', '0.0.0.0', everywhere].includes(address.host);
  const reason = code === 'EADDRINUSE' && isEverywhere ? partlyInUse : (reasons[code] ?? messageOf(error));
  return new StartError(`${option} ${formatHostPort(address)}: cannot listen on ${transport}: ${reason} (${code})`, {
    cause: error,
  });
}
