// Adapter: what one HTTP request to an endpoint tells: the clock of the server, when its
// certificate ends, and which release of Rollcall or etcd it runs.

import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import type { ClientTls } from '../tls/client-tls.ts';
import { parseEndpoint } from './endpoint-address.ts';

export interface ServerFacts {
  /** Wall-clock ms, with a resolution of a second. */
  readonly clockMs?: number;
  readonly certificateEndsMs?: number;
  /** Absent for Rollcall's own ports, which report a version of etcd too. */
  readonly etcdVersion?: string;
  /** Absent for an etcd. */
  readonly release?: string;
}

const timeoutMs = 3_000;
const answerBytesMax = 16_384;

/** Never rejects: what is unknown is missing. */
export function serverFacts(endpoint: string, tls: ClientTls): Promise<ServerFacts> {
  return new Promise((resolve) => {
    const { host, port, path, scheme, authority } = parseEndpoint(endpoint, tls.isAsked ? 'https' : 'http');
    const place = path === undefined ? { host, port } : { path };
    let certificateEndsMs: number | undefined;
    let answer = '';
    const socket: Duplex =
      scheme === 'https'
        ? connectTls({ ...place, secureContext: tls.context(), rejectUnauthorized: false, ALPNProtocols: ['http/1.1'] })
        : connect(place);
    const finish = (): void => {
      clearTimeout(timer);
      socket.destroy();
      const clockMs = Date.parse(/\r\ndate: ([^\r]+)\r\n/i.exec(answer)?.[1] ?? '');
      const release = /"rollcall":"([^"]+)"/.exec(answer)?.[1];
      const etcdVersion = release !== undefined ? undefined : /"etcdserver":"([^"]+)"/.exec(answer)?.[1];
      resolve({
        ...(Number.isNaN(clockMs) ? {} : { clockMs }),
        ...(certificateEndsMs === undefined ? {} : { certificateEndsMs }),
        ...(etcdVersion === undefined ? {} : { etcdVersion }),
        ...(release === undefined ? {} : { release }),
      });
    };
    const timer = setTimeout(finish, timeoutMs);
    socket.once(scheme === 'https' ? 'secureConnect' : 'connect', () => {
      if (scheme === 'https') certificateEndsMs = Date.parse((socket as TLSSocket).getPeerCertificate().valid_to);
      socket.write(`GET /version HTTP/1.1\r\nHost: ${authority}\r\nConnection: close\r\n\r\n`);
    });
    socket.on('data', (chunk: Buffer) => {
      answer += chunk.toString('latin1');
      if (isComplete(answer) || answer.length > answerBytesMax) finish();
    });
    socket.once('error', finish);
    socket.once('end', finish);
  });
}

/** The body is one flat JSON object. That of an error is of no interest. */
function isComplete(answer: string): boolean {
  const bodyAt = answer.indexOf('\r\n\r\n');
  return bodyAt >= 0 && (!/^HTTP\/1\.[01] 200/.test(answer) || answer.includes('}', bodyAt));
}
