// TLS for clients: the trusted CAs, the client's certificate, and the connection itself.
// The settings are those of etcdctl.

import { type IpcNetConnectOpts, isIP, type Socket, type TcpNetConnectOpts } from 'node:net';
import {
  checkServerIdentity,
  connect,
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls';
import { codeOf } from '../runtime/error-text.ts';
import { UsageError } from '../runtime/role.ts';
import { type AllowedNames, nameProblem } from './certificate-rules.ts';
import { Credentials, type CredentialsEnvironment, type Pems } from './credentials.ts';
import { protocolOptions } from './protocol.ts';
import { type ClientTlsFlags, serverProblem } from './tls-problem.ts';

/** The values of the options with these names; an empty path means none. */
export interface ClientTlsValues {
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
  readonly insecureSkipTlsVerify: boolean;
}

export interface ClientTls {
  /** The options that name the CA and the certificate, for errors. Undefined keeps Node's messages. */
  readonly flags: ClientTlsFlags | undefined;
  /** Which names the server's certificate may have, apart from matching the host; default: any. */
  readonly allowed?: AllowedNames;
  /** Files were given, so endpoints without a scheme use TLS. */
  readonly isAsked: boolean;
  readonly verify: boolean;
  /** The name that the certificate must have if it is not the endpoint's host. */
  readonly serverName?: string;
  /** Created on first use, because loading the public CAs takes a while. */
  readonly context: () => SecureContext;
  /** The certificate that it shows, in PEM; undefined for none. */
  readonly certificate: () => string | undefined;
  /** Follows changes of the files until the returned function is called. */
  readonly follow: (environment: CredentialsEnvironment) => () => void;
}

/** A server that refuses a certificate closes the connection sooner. */
const slowHandshakeMs = 8_000;

/** The default without any settings: public CAs, no client certificate. */
export const defaultClientTls: ClientTls = clientTls(new Credentials({}), {
  flags: flagsOf(''),
  isAsked: false,
  verify: true,
});

export interface ClientTlsWishes {
  /** Endpoints without a scheme use TLS even if no file is given. */
  readonly isAsked?: boolean;
  readonly serverName?: string;
  /** The prefix of the option names: `dest-`. */
  readonly prefix?: string;
  /** The names of the options, if they are others. */
  readonly flags?: ClientTlsFlags;
  readonly allowed?: AllowedNames;
}

/** Reads the files. Throws a UsageError or StartError that names the setting and the file. */
export function readClientTls(values: ClientTlsValues, wishes: ClientTlsWishes = {}): ClientTls {
  const { cacert, cert, key, insecureSkipTlsVerify } = values;
  const { isAsked = false, serverName, prefix = '', flags = flagsOf(prefix), allowed } = wishes;
  if ((cert === '') !== (key === '')) {
    const both = `${flags.cert}, ${flags.key}`;
    throw new UsageError(`${both}: KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`);
  }
  const credentials = new Credentials({
    ca: cacert === '' ? undefined : { flag: flags.cacert, path: cacert },
    cert: cert === '' ? undefined : { flag: flags.cert, path: cert },
    key: key === '' ? undefined : { flag: flags.key, path: key },
  });
  return clientTls(credentials, {
    isAsked: isAsked || cacert !== '' || cert !== '',
    verify: !insecureSkipTlsVerify,
    flags,
    ...(serverName === undefined ? {} : { serverName }),
    ...(allowed === undefined ? {} : { allowed }),
  });
}

/**
 * TLS for HTTP/1.1, from texts that were read elsewhere. Other people's servers may lack the ciphers
 * that HTTP/2 demands, so those of Node.js apply.
 */
export function pemTls(pems: Pems, wishes: Partial<ClientTls> = {}): ClientTls {
  let context: SecureContext | undefined;
  return {
    flags: undefined,
    isAsked: true,
    verify: true,
    context: () => (context ??= createSecureContext(trusting(pems))),
    certificate: () => pems.cert,
    follow: () => () => {},
    ...wishes,
  };
}

/** Public CAs, and no client certificate. */
export const publicTls: ClientTls = pemTls({});

/**
 * As in Go, each certificate that the user names is trusted, also an intermediate CA. Without any, the
 * option would make Node 20 ignore NODE_EXTRA_CA_CERTS.
 */
function trusting(pems: Pems): SecureContextOptions {
  return { ...pems, allowPartialTrustChain: pems.ca !== undefined };
}

function flagsOf(prefix: string): ClientTlsFlags {
  return { cacert: `--${prefix}cacert`, cert: `--${prefix}cert`, key: `--${prefix}key` };
}

function clientTls(credentials: Credentials, wishes: Omit<ClientTls, 'context' | 'certificate' | 'follow'>): ClientTls {
  let context: SecureContext | undefined;
  let pems = credentials.pems;
  return {
    ...wishes,
    context: () => {
      if (context === undefined || pems !== credentials.pems) {
        pems = credentials.pems;
        context = createSecureContext({ ...protocolOptions(), ...trusting(pems) });
      }
      return context;
    },
    certificate: () => credentials.pems.cert,
    follow: (environment) => credentials.follow(environment),
  };
}

/**
 * Returns a connection that is still being opened; its errors explain the problem. `host`: the
 * expected name of the server.
 */
export function connectTls(
  place: TcpNetConnectOpts | IpcNetConnectOpts | { readonly socket: Socket },
  host: string,
  tls: ClientTls,
  protocol: 'h2' | 'http/1.1' = 'h2',
): TLSSocket {
  const name = tls.serverName ?? host;
  const startMs = performance.now();
  const socket = connect({
    ...place,
    host,
    secureContext: tls.context(),
    ALPNProtocols: [protocol],
    rejectUnauthorized: tls.verify,
    // RFC 6066 section 3: an address is not a server name.
    ...(isIP(name) === 0
      ? { servername: name }
      : { checkServerIdentity: (_, shown) => checkServerIdentity(name, shown) }),
  });
  // Must be the first listener, so that later ones see this message.
  socket.once('error', (error) => {
    if (socket.bytesRead > 0 || tls.flags === undefined) return;
    const isSlow = codeOf(error) === 'ECONNRESET' && performance.now() - startMs > slowHandshakeMs;
    error.message = isSlow ? 'the server has given up on a slow TLS handshake' : serverProblem(error, tls.flags);
  });
  // A server on Node sends no alert for a certificate that it refuses: it just closes.
  socket.once('end', () => {
    if (socket.bytesRead > 0 || socket.destroyed || tls.certificate() === undefined) return;
    socket.emit('error', Object.assign(new Error('closed without a word'), { code: 'ECONNRESET' }));
    socket.destroy();
  });
  socket.once('secureConnect', () => {
    const problem = objection(socket, tls, protocol);
    if (problem !== undefined) socket.destroy(new Error(problem));
  });
  return socket;
}

function objection(socket: TLSSocket, { allowed }: ClientTls, protocol: string): string | undefined {
  // A server without ALPN speaks HTTP/1.1.
  if (protocol === 'h2' && socket.alpnProtocol !== 'h2') {
    return 'the server does not speak HTTP/2 over TLS (ALPN h2)';
  }
  const certificate = allowed === undefined ? undefined : socket.getPeerX509Certificate();
  if (allowed === undefined || certificate === undefined) return undefined;
  const problem = nameProblem(certificate, allowed);
  return problem === undefined ? undefined : `the server's certificate was refused: it ${problem}`;
}
