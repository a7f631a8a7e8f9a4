// The HTTP server of the peer port. Upgrades go to the transport. Peers, tools and members that are
// about to join find here what etcd serves on this port (server/etcdserver/api/etcdhttp/peer.go):
// /version and /members. Each route declares whether it is for members only.

import type { X509Certificate } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { WebSocketServer } from 'ws';
import type { KnownMember } from '../../access/identity/admit-core.ts';
import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import type { Logger } from '../../common/log.ts';
import { bind } from '../../common/port/listener/bind.ts';
import { withinDescriptors } from '../../common/port/listener/descriptor-limit.ts';
import { limitConnections } from '../../common/port/listener/http-connections.ts';
import { type HttpPort, httpPort } from '../../common/port/listener/http-port.ts';
import type { ListenAddress } from '../../common/port/serve/client-port.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { StartError } from '../../common/runtime/role.ts';
import type { Declaration } from '../../common/runtime/route-declaration.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import { hexId } from './handshake.ts';
import { defaultPeerLimits } from './limits.ts';
import { endpointsPath, messagesPath, snapshotPath } from './peer-socket.ts';
import type { PeerTransport } from './peer-transport.ts';
import type { Admission } from './transport-options.ts';
import { WebSocketPeer, webSocketOptions } from './web-socket.ts';

const headersTimeoutMs = 10_000;
/** Far more than two links and a snapshot for each member. */
const connectionsMax = 256;

interface PeerRoute extends Declaration {
  readonly right: 'public' | 'member';
  readonly serves: 'version' | 'members' | 'endpoints' | 'messages' | 'snapshot';
}

export const peerRoutes: readonly PeerRoute[] = [
  { method: 'GET', path: '/version', right: 'public', serves: 'version' },
  { method: 'GET', path: endpointsPath, right: 'public', serves: 'endpoints' },
  { method: 'GET', path: '/members', right: 'member', serves: 'members' },
  { method: 'GET', path: messagesPath, right: 'member', serves: 'messages' },
  { method: 'GET', path: snapshotPath, right: 'member', serves: 'snapshot' },
];

export interface PeerPortOptions {
  readonly addresses: readonly ListenAddress[];
  readonly clusterId: bigint;
  /** Decides on upgrades and accepts them. */
  readonly transport: Pick<PeerTransport, 'admit'>;
  /** Why a verified certificate is not a member's; undefined if it is. Default: all are. */
  readonly whyNoMember?: (certificate: X509Certificate) => string | undefined;
  readonly versions: () => object;
  /** In ascending order of ids, as etcd lists them. */
  readonly members: () => readonly KnownMember[];
  readonly clock: Clock;
  readonly log: Logger;
}

export interface PeerPort {
  /** Where it listens, in the order of `addresses`. */
  readonly addresses: readonly ListenAddress[];
  /** Stops listening and closes open connections. The owner of the transport closes that first. */
  close(): Promise<void>;
}

/**
 * Resolves once every address is bound. If one cannot be bound, none is, and it rejects with
 * `StartError`.
 */
export async function openPeerPort(options: PeerPortOptions): Promise<PeerPort> {
  const ports: HttpPort[] = [];
  const addresses: ListenAddress[] = [];
  // Node's HTTP server forgets upgraded connections, but its `close` waits for them.
  const sockets = new Set<Socket>();
  const close = async (): Promise<void> => {
    const closed = ports.map((port) => port.close());
    for (const socket of sockets) socket.destroySoon();
    await Promise.all(closed);
  };
  const requests = new PeerRequests(options);
  try {
    for (const address of options.addresses) {
      const port = httpPort(createPeerServer(requests, sockets, options), { ...options, ...address });
      const bound = await bind(port.listener, address).catch((error) => Promise.reject(listenError(address, error)));
      addresses.push({ ...address, ...bound });
      ports.push(port);
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { addresses, close };
}

function createPeerServer(requests: PeerRequests, sockets: Set<Socket>, { clock, log }: PeerPortOptions): Server {
  const timeouts = { headersTimeout: headersTimeoutMs, requestTimeout: headersTimeoutMs };
  const server = createServer(timeouts, (request, response) => requests.answer(request, response));
  const table = { connectionsMax: withinDescriptors(connectionsMax), option: '--listen-peer-urls', clock, log };
  const connections = limitConnections(server, table);
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  server.on('upgrade', (request, socket, head) => {
    connections.upgraded(socket);
    requests.upgrade(request, socket, head);
  });
  return server;
}

function listenError(address: HostPort, error: NodeJS.ErrnoException): StartError {
  const reason = error.code === 'EADDRINUSE' ? 'the port is in use' : error.message;
  const advice = 'choose another with --listen-peer-urls';
  return new StartError(`cannot listen on ${formatHostPort(address)}: ${reason}; ${advice}`, { cause: error });
}

interface Refusal {
  readonly status: number;
  readonly text: string;
}

const notFound: Refusal = { status: 404, text: '404 page not found' };

class PeerRequests {
  readonly #options: PeerPortOptions;
  readonly #webSockets: WebSocketServer;
  readonly #refusals: ThrottledLog;
  /** Headers for the 101 response, in addition to those of ws. */
  readonly #extraHeaders = new WeakMap<IncomingMessage, Readonly<Record<string, string>>>();

  constructor(options: PeerPortOptions) {
    this.#options = options;
    this.#refusals = new ThrottledLog(options.log, options.clock, { burst: 5, perSecond: 0.1 });
    this.#webSockets = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      ...webSocketOptions(defaultPeerLimits),
    });
    this.#webSockets.on('headers', (lines, request) => {
      const extra = this.#extraHeaders.get(request) ?? {};
      for (const [name, value] of Object.entries(extra)) lines.push(`${name}: ${value}`);
    });
  }

  answer(request: IncomingMessage, response: ServerResponse): void {
    const route = this.#routeFor(request);
    if ('status' in route) {
      sendText(response, route.status, route.text);
    } else if (route.serves === 'messages' || route.serves === 'snapshot') {
      response.setHeader('upgrade', 'websocket');
      sendText(response, 426, 'members connect here by WebSocket');
    } else if (request.method !== route.method) {
      response.setHeader('allow', route.method);
      sendText(response, 405, 'Method Not Allowed');
    } else if (route.serves === 'version') {
      sendJson(response, JSON.stringify(this.#options.versions()));
    } else {
      const members = this.#options.members();
      response.setHeader('x-etcd-cluster-id', hexId(this.#options.clusterId));
      sendJson(response, `${membersJson(route.serves === 'members' ? members : members.map(onlyUrls))}\n`);
    }
  }

  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const route = this.#routeFor(request);
    const { log, transport } = this.#options;
    const remote = remoteOf(request);
    if ('status' in route || (route.serves !== 'messages' && route.serves !== 'snapshot')) {
      const { status, text } = 'status' in route ? route : notFound;
      refuseUpgrade(socket, { kind: 'refused', status, headers: {}, body: `${text}\n` });
      return;
    }
    const admission = transport.admit(route.serves, request.headers, remote);
    if (admission.kind === 'refused') {
      refuseUpgrade(socket, admission);
      return;
    }
    this.#extraHeaders.set(request, admission.headers);
    // ws answers a request that is not a proper WebSocket handshake with status 400.
    socket.on('error', (error) => log.debug('handshake with a peer failed', { remote, error: error.message }));
    this.#webSockets.handleUpgrade(request, socket, head, (webSocket) => {
      admission.accept(new WebSocketPeer(webSocket, remote));
    });
  }

  /** The route, if the client has the right that it needs. */
  #routeFor(request: IncomingMessage): PeerRoute | Refusal {
    const { socket, url = '/' } = request;
    const route = peerRoutes.find(({ path }) => path === url.split('?', 1)[0]);
    if (route === undefined) return notFound;
    if (route.right === 'public') return route;
    // A port that asks for no certificates cannot tell members from others.
    const certificate = socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined;
    const reason = socket.destroyed
      ? 'its connection has ended'
      : certificate && this.#options.whyNoMember?.(certificate);
    if (reason === undefined) return route;
    const text = `the certificate is not a member's: ${reason}; if it is, name the members with --peer-cert-allowed-cn`;
    this.#refusals.warn(`refused ${route.path}: ${text}`, { peer: remoteOf(request) });
    return { status: 403, text };
  }
}

function onlyUrls(member: KnownMember): KnownMember {
  return { ...member, id: 0n, name: '' };
}

function remoteOf({ socket }: IncomingMessage): string {
  return formatHostPort({ host: socket.remoteAddress ?? 'unknown', port: socket.remotePort ?? 0 });
}

function sendJson(response: ServerResponse, json: string): void {
  response.setHeader('content-type', 'application/json');
  response.end(json);
}

function sendText(response: ServerResponse, status: number, text: string): void {
  response.statusCode = status;
  response.setHeader('content-type', 'text/plain; charset=utf-8');
  response.setHeader('x-content-type-options', 'nosniff');
  response.end(`${text}\n`);
}

function refuseUpgrade(socket: Duplex, { status, headers, body }: Admission & { kind: 'refused' }): void {
  const lines = [`HTTP/1.1 ${status} ${STATUS_CODES[status]}`];
  const all = {
    ...headers,
    'content-type': 'text/plain; charset=utf-8',
    'content-length': String(Buffer.byteLength(body)),
    connection: 'close',
  };
  for (const [name, value] of Object.entries(all)) lines.push(`${name}: ${value}`);
  // The sender may already have disconnected; nobody needs to know.
  socket.on('error', () => {});
  // Does not wait for the client to close: an upgraded socket has no timeout any more.
  socket.end(`${lines.join('\r\n')}\r\n\r\n${body}`, () => socket.destroy());
}

/**
 * Same format as Go's encoding/json for etcd's membership.Member: ids are bare 64-bit numbers; an
 * empty name, empty client URLs and a false learner flag are omitted.
 */
export function membersJson(members: readonly KnownMember[]): string {
  const text = (value: unknown): string =>
    JSON.stringify(value).replace(/[<>&]/g, (sign) => `\\u00${sign.charCodeAt(0).toString(16)}`);
  const objects = members.map(({ id, peerUrls, isLearner, name, clientUrls }) => {
    const fields = [`"id":${id}`, `"peerURLs":${text(peerUrls)}`];
    if (isLearner) fields.push('"isLearner":true');
    if (name !== '') fields.push(`"name":${text(name)}`);
    if (clientUrls.length > 0) fields.push(`"clientURLs":${text(clientUrls)}`);
    return `{${fields.join(',')}}`;
  });
  return `[${objects.join(',')}]`;
}
