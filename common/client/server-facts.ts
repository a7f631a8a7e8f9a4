// What one HTTP request to an endpoint tells: the clock of the server, when its
// certificate ends, which release of Rollcall or etcd it runs, and its metrics.

import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { fetchText, type HttpServer, sendRequest } from '../http/send-request.ts';
import { objectIn } from '../runtime/json-in.ts';
import type { ClientTls } from '../tls/client-tls.ts';
import { parseEndpoint } from './endpoints/endpoint-address.ts';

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
const answerBytesMax = 8 * 1024 * 1024;

/** Never rejects: what is unknown is missing. */
export async function serverFacts(
  endpoint: string,
  tls: ClientTls,
  timeoutMs: number = usualTimeoutMs,
): Promise<ServerFacts> {
  const facts: { -readonly [Fact in keyof ServerFacts]: ServerFacts[Fact] } = {};
  const onConnected = (socket: Socket): void => {
    const shown = (socket as Partial<TLSSocket>).getPeerCertificate?.();
    if (shown === undefined) return;
    facts.certificateStartsMs = Date.parse(shown.valid_from);
    facts.certificateEndsMs = Date.parse(shown.valid_to);
  };
  try {
    const response = await sendRequest({ ...serverOf(endpoint, tls), target: '/version', timeoutMs, onConnected });
    const clockMs = Date.parse(response.headers.date ?? '');
    if (!Number.isNaN(clockMs)) facts.clockMs = clockMs;
    const { etcdserver, rollcall } = objectIn(await response.text(answerBytesMax)) ?? {};
    if (typeof rollcall === 'string') facts.release = rollcall;
    else if (typeof etcdserver === 'string') facts.etcdVersion = etcdserver;
    return facts;
  } catch {
    return facts;
  }
}

/** Empty if there is no answer. Never rejects. */
export async function serverMetrics(endpoint: string, tls: ClientTls): Promise<string> {
  try {
    const request = { target: '/metrics', timeoutMs: usualTimeoutMs, bytesMax: answerBytesMax };
    return (await fetchText({ ...serverOf(endpoint, tls), ...request })).text;
  } catch {
    return '';
  }
}

/** Any certificate is accepted, because a wrong one is among the facts. Throws if it is no endpoint. */
function serverOf(endpoint: string, { allowed: _, ...tls }: ClientTls): HttpServer {
  const { authority, path, scheme } = parseEndpoint(endpoint, tls.isAsked ? 'https' : 'http');
  const place = path === undefined ? undefined : { path };
  return { url: new URL(`${scheme}://${authority}`), place, tls: { ...tls, verify: false } };
}
