// Adapter: sends a request through an HTTP proxy. Only requests that leave the site obey the proxy variables.
// Node's own `proxyEnv` would send loopback to the proxy, and its NO_PROXY has neither networks nor subdomains.

import type { Socket } from 'node:net';
import { unescape as decoded } from 'node:querystring';
import { Duplex } from 'node:stream';
import { contains, parseNetwork } from '../host/network.ts';
import { type HttpResponse, type OutgoingRequest, sendRequest } from './send-request.ts';

/** `sendRequest` for a server of a third party, such as a chat or an identity provider. */
export async function sendOutside(request: OutgoingRequest): Promise<HttpResponse> {
  const proxy = proxyFor(request.url, process.env);
  return sendRequest(proxy === undefined ? request : await throughProxy(proxy, request));
}

/** Undefined for a direct connection. Throws if the variable is invalid, and never quotes it: it may have a password. */
export function proxyFor(url: URL, env: Readonly<Record<string, string | undefined>>): URL | undefined {
  const variable = (name: string): string => (env[name] || env[name.toUpperCase()] || '').trim();
  const name = url.protocol.replace(':', '_proxy');
  const exceptions = `localhost 127.0.0.0/8 ::1 0.0.0.0 ${variable('no_proxy')}`.toLowerCase().split(/[\s,]+/);
  if (variable(name) === '' || exceptions.some((entry) => covers(entry, url))) return undefined;
  const proxy = URL.parse(variable(name).replace(/^(?!\w+:\/\/)/, 'http://'));
  if (proxy !== null && /^https?:\/\/[^/]+\/$/.test(proxy.href)) return proxy;
  throw new Error(`${name.toUpperCase()} is invalid: expected a URL such as http://proxy.example:3128`);
}

/** The request to send in its place: with the whole URL (RFC 9112 section 3.2.2), or in a tunnel (RFC 9110 section 9.3.6). */
export async function throughProxy(proxy: URL, request: OutgoingRequest): Promise<OutgoingRequest> {
  const { url } = request;
  const [toProxy, login] = [{ ...request, url: proxy, tls: undefined }, basicHeader('proxy-authorization', proxy)];
  const headers = { host: url.host, ...request.headers, ...login };
  if (url.protocol === 'http:') return { ...toProxy, target: url.origin + url.pathname + url.search, headers };
  const target = `${url.hostname}:${url.port || 443}`;
  const connect = { ...toProxy, method: 'CONNECT', target, headers: { host: target, ...login }, body: undefined };
  const { body, status } = await sendRequest(connect).catch((error: Error) => {
    throw Object.assign(error, { message: `the proxy ${proxy.host} has failed: ${error.message}` });
  });
  // Node.js drops a request whose socket has unread bytes, as after a quick answer to the TLS hello. A stream hides them.
  const tunnel = (socket: Socket): Socket => Duplex.from({ readable: socket, writable: socket } as never) as Socket;
  if (status < 300) return { ...request, place: { socket: tunnel(body.socket) } };
  body.socket.destroy();
  throw new Error(`the proxy ${proxy.host} refused a connection to ${target}: ${status}`);
}

/** Empty if the URL has no credentials. */
export function basicHeader(name: string, { password, username }: URL): Record<string, string> {
  const credentials = Buffer.from(`${decoded(username)}:${decoded(password)}`);
  return credentials.length > 1 ? { [name]: `Basic ${credentials.toString('base64')}` } : {};
}

/** An entry of NO_PROXY is `*`, a network, or an address or a domain with an optional port. */
function covers(entry: string, url: URL): boolean {
  const bare = (text: string): string => text.replace(/^\*?\.|\.$|[[\]]/g, '');
  const port = `:${url.port || (url.protocol === 'https:' ? 443 : 80)}`;
  const name = bare(entry.endsWith(port) && !parseNetwork(entry) ? entry.slice(0, -port.length) : entry);
  const [network, address] = [parseNetwork(name), parseNetwork(bare(url.hostname))];
  if (address !== undefined) return entry === '*' || (network !== undefined && contains(network, address));
  return entry === '*' || `.${bare(url.hostname)}`.endsWith(`.${name}`);
}
