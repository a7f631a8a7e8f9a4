// The ports that lead to services, and those of DNS, as clients see them: with any token, and with
// and without a certificate. The proxy and the responder read a cluster with authentication.

import { createSocket } from 'node:dgram';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import type { ExecutionContext } from 'ava';
import { preset } from '../../host/presets.ts';
import { buildQuery } from '../dns/harness/build-query.ts';
import { decodeMessage } from '../dns/harness/decode-message.ts';
import type { CertificateFiles } from '../harness/certificates.ts';
import { eventually } from '../harness/eventually.ts';
import { nextEvent } from '../harness/next-event.ts';
import { rawClient, slotsOf } from '../proxy/xds/raw-client.ts';
import type { SecuredCluster } from './secured-cluster.ts';
import { portOf, startRole } from './start-role.ts';

const dns = preset('dns');
const proxy = preset('proxy');

const host = '127.0.0.1';
const web = 'web.service.rollcall.internal';
const instanceText = 'an instance of web';

/** A client of a port that uses TLS; without `ca`, the port does not. */
interface PortClient {
  readonly ca?: Buffer;
  readonly certificate?: CertificateFiles | undefined;
  readonly token?: string | undefined;
}

/** Whether the client got what it asked for. */
type Request = (client: PortClient) => Promise<boolean>;

export interface ServicePort {
  readonly name: string;
  readonly request: Request;
  /** The same request to a port with `--client-cert-auth`, if the port can have TLS. */
  readonly secured: Request | undefined;
}

/** Starts proxies and responders, with and without `--client-cert-auth`. */
export async function startServicePorts(t: ExecutionContext, cluster: SecuredCluster): Promise<ServicePort[]> {
  const server = await cluster.members.issue('services');
  const instance = await startInstance(t);
  const { root } = await cluster.prepare();
  await register(cluster.server, root!, instance);
  const tls = [`--cert-file=${server.cert}`, `--key-file=${server.key}`];
  const mutual = [...tls, '--client-cert-auth', `--trusted-ca-file=${cluster.members.cert}`];
  const upstream = [`--endpoints=http://${cluster.server}`, '--user=root:root'];
  const http = ['--listen-addr=127.0.0.1:0', '--http-listen=127.0.0.1:0', '--http-allow-host=localhost'];
  const plainProxy = await startRole(t, proxy, [
    ...upstream,
    ...http,
    '--route=127.0.0.1:0=web',
    '--xds-listen=127.0.0.1:0',
  ]);
  const secureProxy = await startRole(t, proxy, [...upstream, ...http, '--http-tls', ...mutual]);
  const responder = await startRole(t, dns, [
    ...[...upstream, ...mutual, '--listen=127.0.0.1:0', '--tls-listen=127.0.0.1:0'],
    '--listen-metrics-urls=http://127.0.0.1:0,https://127.0.0.1:0',
  ]);
  const openResponder = await startRole(t, dns, [
    ...[...upstream, ...tls, '--listen=127.0.0.1:0', '--tls-listen=127.0.0.1:0'],
  ]);
  const httpPort = portOf(plainProxy, 'services');
  const httpsPort = portOf(secureProxy, 'services');
  const query = (name: string) => (ask: typeof askUdp, port: number) => () => ask(port, name);
  const dnsPort = portOf(responder, 'dns 127');
  await eventually('the registry is served', () => askUdp(dnsPort, web));
  const ca = readFileSync(cluster.members.cert);
  const forHttp = (name: string, ask: (port: number, client: PortClient) => Promise<boolean>): ServicePort => ({
    name: `proxy, \`--http-listen\`: ${name}`,
    request: (client) => ask(httpPort, client),
    secured: (client) => ask(httpsPort, client),
  });
  const metricsPorts = [portOf(responder, 'metrics http:'), portOf(responder, 'metrics https:')] as const;
  return [
    forHttp('`GET` to a service', (port, client) => get(port, `http://${web}/`, client)),
    forHttp('`CONNECT` to a service', (port, client) => tunnel(port, `${web}:80`, client)),
    forHttp('`GET` to a host that `--http-allow-host` lists', (port, client) =>
      get(port, `http://localhost:${instance}/`, client),
    ),
    forHttp('`GET` to any other host', (port, client) => get(port, `http://${host}:${instance}/`, client)),
    forHttp('`CONNECT` to any other host', (port, client) => tunnel(port, `${host}:${instance}`, client)),
    {
      name: 'proxy, `--route`: a connection to the service',
      request: (client) => get(portOf(plainProxy, 'route'), '/', client),
      secured: undefined,
    },
    {
      name: 'proxy, `--xds-listen`: the endpoints of a service',
      request: async () => slotsOf(await rawClient(t, portOf(plainProxy, 'xds')).subscribe(['web']).next()).length > 0,
      secured: undefined,
    },
    ...[web, 'example.com'].flatMap((name): ServicePort[] => {
      const what = name === web ? 'a registered service' : 'a name outside `--domain`';
      return [
        { name: `dns, \`--listen\`, UDP: ${what}`, request: query(name)(askUdp, dnsPort), secured: undefined },
        { name: `dns, \`--listen\`, TCP: ${what}`, request: query(name)(askTcp, dnsPort), secured: undefined },
        {
          name: `dns, \`--tls-listen\`: ${what}`,
          request: () => askTls(portOf(openResponder, 'dns over TLS'), name, { ca }),
          secured: (client) => askTls(portOf(responder, 'dns over TLS'), name, client),
        },
      ];
    }),
    ...['/metrics', '/health', '/livez', '/readyz'].map((path) => ({
      name: `dns, \`--listen-metrics-urls\`: \`GET ${path}\``,
      request: (client: PortClient) => get(metricsPorts[0], path, client),
      secured: (client: PortClient) => get(metricsPorts[1], path, client),
    })),
  ];
}

async function startInstance(t: ExecutionContext): Promise<number> {
  const server = createServer((_, response) => response.end(instanceText));
  server.listen(0, host);
  await nextEvent(server, 'listening');
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

async function register(server: string, token: string, port: number): Promise<void> {
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const response = await fetch(`http://${server}/v3/kv/put`, {
    method: 'POST',
    headers: { authorization: token },
    body: JSON.stringify({
      key: base64('/rollcall/services/web/web-1'),
      value: base64(JSON.stringify({ address: host, port })),
    }),
  });
  if (!response.ok) throw new Error(await response.text());
}

function tlsOf({ ca, certificate }: PortClient): object {
  const servername = 'localhost';
  if (certificate === undefined) return { ca, servername };
  return { ca, servername, cert: readFileSync(certificate.cert), key: readFileSync(certificate.key) };
}

/** `path` may be a whole URL, as clients send it to an HTTP proxy. */
function send(port: number, method: string, path: string, client: PortClient) {
  const authority = path.startsWith('/') ? host : path.replace(/^http:\/\/|\/$/g, '');
  const headers = {
    host: authority,
    ...(client.token === undefined ? {} : { authorization: client.token, 'proxy-authorization': client.token }),
  };
  const options = { host, port, method, path, headers, agent: false };
  const sent = client.ca === undefined ? plainRequest(options) : secureRequest({ ...options, ...tlsOf(client) });
  sent.end();
  return sent;
}

async function get(port: number, path: string, client: PortClient): Promise<boolean> {
  try {
    const [response] = (await nextEvent(send(port, 'GET', path, client), 'response')) as [IncomingMessage];
    let text = '';
    for await (const chunk of response) text += chunk;
    if (response.statusCode === 200 && text !== '') return true;
    return refusedWith(response.statusCode, text);
  } catch (error) {
    return refusedBy(error);
  }
}

async function tunnel(port: number, target: string, client: PortClient): Promise<boolean> {
  const sent = send(port, 'CONNECT', target, client);
  // Node reports every answer to CONNECT as `connect`.
  try {
    const [{ statusCode }, socket] = (await nextEvent(sent, 'connect')) as [IncomingMessage, Socket];
    socket.destroy();
    return statusCode === 200 || refusedWith(statusCode, '');
  } catch (error) {
    return refusedBy(error);
  }
}

/** Any other status is a failure of the test, not a refusal. */
function refusedWith(status: number | undefined, text: string): false {
  if (status === 403 || status === 404 || status === 421) return false;
  throw new Error(`status ${status}: ${text}`);
}

function refusedBy(error: unknown): false {
  const { code, message } = error as NodeJS.ErrnoException;
  if (/alert|ECONNRESET|EPIPE|socket hang up/i.test(`${code} ${message}`)) return false;
  throw error;
}

function isAnswer(message: Buffer): boolean {
  const { answer, rcode } = decodeMessage(message);
  return rcode === 0 && answer.length > 0;
}

async function askUdp(port: number, name: string): Promise<boolean> {
  const socket = createSocket('udp4');
  try {
    socket.send(buildQuery(name), port, host);
    const [message] = (await nextEvent(socket, 'message', 20_000)) as [Buffer];
    return isAnswer(message);
  } finally {
    socket.close();
  }
}

function askTcp(port: number, name: string): Promise<boolean> {
  return askStream(connect(port, host), name);
}

function askTls(port: number, name: string, client: PortClient): Promise<boolean> {
  return askStream(connectSecurely({ host, port, ...tlsOf(client) }), name);
}

async function askStream(socket: Socket, name: string): Promise<boolean> {
  const query = buildQuery(name);
  try {
    socket.end(Buffer.concat([Buffer.of(0, query.length), query]));
    const chunks: Buffer[] = [];
    for await (const chunk of socket) chunks.push(chunk as Buffer);
    const all = Buffer.concat(chunks);
    return all.length > 0 && isAnswer(all.subarray(2));
  } catch (error) {
    return refusedBy(error);
  }
}
