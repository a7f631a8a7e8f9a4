// One HTTPS request to the join routes of one core node.

import type { KeyObject } from 'node:crypto';
import { createPublicKey, X509Certificate } from 'node:crypto';
import { parseHostPort } from '../../common/config/host-port.ts';
import { fetchText } from '../../common/http/send-request.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { type ClientTls, pemTls, publicTls } from '../../common/tls/client-tls.ts';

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

export interface JoinEnvironment extends RoleEnvironment {
  readonly exchange: (exchange: Exchange) => Promise<Reply>;
}

const answerMs = 20_000;
const replyBytesMax = 256 * 1024;

/** Rejects if there is no reply. The body is sent only after the server has been verified. */
export async function exchange({ connectMs, endpoint, path, post }: Exchange): Promise<Reply> {
  if (parseHostPort(endpoint) === undefined) throw new Error('it is not host:port');
  const { status, text } = await fetchText({
    url: new URL(`https://${endpoint}${path}`),
    method: post === undefined ? 'GET' : 'POST',
    body: JSON.stringify(post?.body),
    tls: post === undefined ? { ...publicTls, verify: false } : provingTls(post.key, post.trusted),
    timeoutMs: answerMs,
    bytesMax: replyBytesMax,
    connectMs,
  });
  return { status, body: objectIn(text) };
}

/** A certificate without names and dates, and with an empty signature: what stands before and after a key on P-256. */
const proof = {
  before: Buffer.from(
    '3081a030818e020101300a06082a8648ce3d0403023000301e170d3730303130313030303030305a170d3730303130313030303030305a3000',
    'hex',
  ),
  after: Buffer.from('300a06082a8648ce3d040302030100', 'hex'),
};

/** The handshake proves the key, and nobody looks at the rest. Issuing a real certificate would cost each host 3 MB. */
function provingTls(key: KeyObject, ca: string): ClientTls {
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' });
  const cert = String(new X509Certificate(Buffer.concat([proof.before, publicKey, proof.after])));
  return pemTls({ cert, key: String(key.export({ type: 'pkcs8', format: 'pem' })), ca });
}
