// Adapter: one HTTPS request to the join routes of one core node.

import type { KeyObject } from 'node:crypto';
import { request } from 'node:https';
import { parseHostPort } from '../config/host-port.ts';
import { protocolOptions } from '../tls/protocol.ts';
import { issueCertificate } from '../x509/issue-certificate.ts';

export interface Exchange {
  /** `host:port`. */
  readonly endpoint: string;
  readonly path: string;
  /** The time for the connection and its handshake. */
  readonly connectMs: number;
  /** Absent: a GET that accepts any server, so its answer proves nothing. */
  readonly post?: {
    readonly body: object;
    /** The CAs of which one must have signed the server's certificate, in PEM. */
    readonly trusted: string;
    readonly key: KeyObject;
  };
}

export interface Reply {
  readonly status: number;
  /** Undefined if it is not a JSON object. */
  readonly body: object | undefined;
}

export class TooSlow extends Error {}

const answerMs = 20_000;
const replyBytesMax = 256 * 1024;

/** Rejects if there is no reply. The body is sent only after the server has been verified. */
export function exchange({ connectMs, endpoint, path, post }: Exchange): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const { host, port } = parseHostPort(endpoint) ?? {};
    if (host === undefined) throw new Error('it is not host:port');
    const tls = post === undefined ? { rejectUnauthorized: false } : provingOptions(post.key, post.trusted);
    const method = post === undefined ? 'GET' : 'POST';
    const options = { ...protocolOptions, ...tls, ALPNProtocols: ['http/1.1'], host, port, path, method, agent: false };
    const sent = request(options, (response) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      response.on('error', reject);
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > replyBytesMax) sent.destroy(new Error('its answer is too large'));
        else chunks.push(chunk);
      });
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: objectIn(Buffer.concat(chunks)) }));
    });
    const giveUpAfter = (ms: number): NodeJS.Timeout =>
      setTimeout(() => sent.destroy(new TooSlow(`no answer within ${ms / 1000} s`)), ms);
    const [connecting, answering] = [giveUpAfter(connectMs), giveUpAfter(connectMs + answerMs)];
    sent.once('socket', (socket) => socket.once('secureConnect', () => clearTimeout(connecting)));
    sent.once('close', () => [connecting, answering].forEach(clearTimeout));
    sent.on('error', reject);
    sent.end(post === undefined ? undefined : JSON.stringify(post.body));
  });
}

/** Nobody looks at the dates or the name of this certificate. */
function provingOptions(
  key: KeyObject,
  ca: string,
): { cert: string; key: string; ca: string; rejectUnauthorized: true } {
  const proof = issueCertificate({ commonName: 'joining', names: [], usages: ['client'], fromMs: 0, toMs: 0, key });
  return { cert: proof.certificate, key: proof.key, ca, rejectUnauthorized: true };
}

export function objectIn(bytes: Buffer): object | undefined {
  try {
    const parsed: unknown = JSON.parse(bytes.toString());
    return typeof parsed === 'object' && parsed !== null ? parsed : undefined;
  } catch {
    return undefined;
  }
}
