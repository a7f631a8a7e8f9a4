// Adapter: what one HTTP request to an endpoint tells: the clock of the server, when its
// certificate ends, which release of Rollcall or etcd it runs, and its metrics.

import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import type { ClientTls } from '../tls/client-tls.ts';
import { parseEndpoint } from './endpoint-address.ts';

export interface ServerFacts {
  /** Wall-clock ms, with a resolution of a second. */
  readonly clockMs?: number;
  readonly certificateStartsMs?: number;
  readonly certificateEndsMs?: number;
  /** Absent for Rollcall's own ports, which report a version of etcd too. */
  readonly etcdVersion?: string;
  /** Absent for an etcd. */
  readonly release?: string;
}

const usualTimeoutMs = 3_000;
const answerBytesMax = 1024 * 1024;

/** Never rejects: what is unknown is missing. */
export async function serverFacts(
  endpoint: string,
  tls: ClientTls,
  timeoutMs: number = usualTimeoutMs,
): Promise<ServerFacts> {
  const { answer, certificate } = await ask(endpoint, tls, { line: 'GET /version HTTP/1.1', isComplete, timeoutMs });
  const clockMs = Date.parse(/\r\ndate: ([^\r]+)\r\n/i.exec(answer)?.[1] ?? '');
  const release = /"rollcall":"([^"]+)"/.exec(answer)?.[1];
  const etcdVersion = release !== undefined ? undefined : /"etcdserver":"([^"]+)"/.exec(answer)?.[1];
  return {
    ...(Number.isNaN(clockMs) ? {} : { clockMs }),
    ...certificate,
    ...(etcdVersion === undefined ? {} : { etcdVersion }),
    ...(release === undefined ? {} : { release }),
  };
}

/** The response to a request for the metrics, with its head; empty if there is none. Never rejects. */
export async function serverMetrics(endpoint: string, tls: ClientTls): Promise<string> {
  // HTTP/1.0 has no chunks, which could split a line.
  const { answer } = await ask(endpoint, tls, { line: 'GET /metrics HTTP/1.0', isComplete: () => false });
  return Buffer.from(answer, 'latin1').toString();
}

interface Question {
  readonly line: string;
  readonly timeoutMs?: number;
  readonly isComplete: (answer: string) => boolean;
}

interface Reply {
  /** In latin1. */
  readonly answer: string;
  readonly certificate?: Pick<ServerFacts, 'certificateStartsMs' | 'certificateEndsMs'>;
}

function ask(
  endpoint: string,
  tls: ClientTls,
  { isComplete, line, timeoutMs = usualTimeoutMs }: Question,
): Promise<Reply> {
  const reply = new Promise<Reply>((resolve) => {
    const { host, port, path, scheme, authority } = parseEndpoint(endpoint, tls.isAsked ? 'https' : 'http');
    const place = path === undefined ? { host, port } : { path };
    let certificate: NonNullable<Reply['certificate']> = {};
    let answer = '';
    const socket: Duplex =
      scheme === 'https'
        ? connectTls({ ...place, secureContext: tls.context(), rejectUnauthorized: false, ALPNProtocols: ['http/1.1'] })
        : connect(place);
    const finish = (): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ answer, certificate });
    };
    const timer = setTimeout(finish, timeoutMs);
    socket.once(scheme === 'https' ? 'secureConnect' : 'connect', () => {
      if (scheme === 'https') {
        const shown = (socket as TLSSocket).getPeerCertificate();
        certificate = {
          certificateStartsMs: Date.parse(shown.valid_from),
          certificateEndsMs: Date.parse(shown.valid_to),
        };
      }
      socket.write(`${line}\r\nHost: ${authority}\r\nConnection: close\r\n\r\n`);
    });
    socket.on('data', (chunk: Buffer) => {
      answer += chunk.toString('latin1');
      if (isComplete(answer) || answer.length > answerBytesMax) finish();
    });
    socket.once('error', finish);
    socket.once('end', finish);
  });
  // A member may advertise a URL that is no endpoint.
  return reply.catch(() => ({ answer: '' }));
}

/** The body is one flat JSON object. That of an error is of no interest. */
function isComplete(answer: string): boolean {
  const bodyAt = answer.indexOf('\r\n\r\n');
  return bodyAt >= 0 && (!/^HTTP\/1\.[01] 200/.test(answer) || answer.includes('}', bodyAt));
}
