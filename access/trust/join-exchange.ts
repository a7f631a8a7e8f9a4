// One HTTPS request to the join routes of one core node.

import type { KeyObject } from 'node:crypto';
import { parseHostPort } from '../../common/config/host-port.ts';
import { fetchText } from '../../common/http/send-request.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { type ClientTls, pemTls, publicTls } from '../../common/tls/client-tls.ts';
import { issueCertificate } from '../../common/x509/issue-certificate.ts';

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

/** Nobody looks at the dates or the name of this certificate. */
function provingTls(key: KeyObject, ca: string): ClientTls {
  const proof = issueCertificate({ commonName: 'joining', names: [], usages: ['client'], fromMs: 0, toMs: 0, key });
  return pemTls({ cert: proof.certificate, key: proof.key, ca });
}
