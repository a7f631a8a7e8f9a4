// What a client gets if the proxy itself answers: a status, one line that says why, and the reason
// for programs in Proxy-Status (RFC 9209), which also shows that the answer is not the service's.

import { STATUS_CODES } from 'node:http';
import { Status } from '../../common/wire/api/status.ts';
import { obstacleText } from '../../registry/resolve/resolution.ts';
import type { Failure, Target } from '../attempts/work.ts';
import type { Absence, Destination } from '../balance/balancer.ts';
import type { ClientRequest } from './client-request.ts';
import { linesOf } from './field-lines.ts';
import type { MessageError, RawHeaders } from './header-fields.ts';

export interface Refusal {
  readonly status: number;
  /** A type of RFC 9209 section 2.3. */
  readonly error: string;
  readonly message: string;
}

const refused = { status: 502, error: 'connection_refused' };

export function badRequest(message: string): Refusal {
  return { status: 400, error: 'http_request_error', message };
}

export function refusalOfMessage({ status, message }: MessageError): Refusal {
  return { ...badRequest(message), status };
}

export function refusalOfFailure({ kind, cause, absence }: Failure, target: Target): Refusal {
  const message = `the instance has not answered: ${cause}; it may have processed the request`;
  if (kind === 'broken') return { status: 502, error: 'connection_terminated', message };
  if (kind === 'timeout') return { status: 504, error: 'http_response_timeout', message };
  if (kind === 'denied') return { status: 403, error: 'http_request_denied', message: cause };
  if (kind === 'full') return { status: 503, error: 'connection_limit_reached', message: cause };
  if (kind === 'idle') return { ...badRequest('the client has not sent the rest of the request in time'), status: 408 };
  if ('service' in target) return noInstance(target, absence ?? 'unreachable', cause);
  return { ...refused, message: `cannot reach the host: ${cause}` };
}

/** `cause` is why the last instance failed. */
function noInstance(destination: Destination, absence: Absence, cause: string): Refusal {
  const { id, isQuery, portName, tag } = destination;
  const service = isQuery ? `the query ${destination.service}` : destination.service;
  const selected = tag === undefined ? service : `${service} with the tag ${tag}`;
  const instances = id === undefined ? selected : `${service} with the id ${id}`;
  const joint = instances === service ? 'with' : 'and';
  const name = portName === undefined ? instances : `${instances} ${joint} a port named ${portName}`;
  const unavailable = { status: 503, error: 'destination_unavailable' };
  if (typeof absence !== 'string') {
    // The errors of the cluster are for operators, not for every client.
    const message = obstacleText({ ...absence, problem: undefined });
    return absence.cause === 'unknown'
      ? { status: 503, error: 'destination_not_found', message }
      : { ...unavailable, message };
  }
  switch (absence) {
    case 'no query':
      return { status: 503, error: 'destination_not_found', message: `there is no query ${destination.service}` };
    case 'not registered':
      if (isQuery) return { ...unavailable, message: `${service} finds no healthy instance` };
      return { status: 503, error: 'destination_not_found', message: `there is no service ${name}` };
    case 'not passing':
      return { ...unavailable, message: `no instance of ${name} is passing its checks` };
    case 'hidden by the split':
      return { ...unavailable, message: `the split hides every instance of ${name} that is passing its checks` };
    case 'no port':
      return { ...unavailable, message: `the instances of ${name} are registered without a port` };
    case 'unreachable':
      return { ...refused, message: `cannot reach any instance of ${name}${cause && `: ${cause}`}` };
  }
}

/** gRPC clients try again after UNAVAILABLE, which is of no use if the request itself is the cause. */
export function grpcStatusOf({ status }: Refusal): Status {
  return status >= 502 && status <= 504 ? Status.UNAVAILABLE : Status.PERMISSION_DENIED;
}

export function partsOf({ status, error, message }: Refusal): { reason: string; headers: RawHeaders; body: Buffer } {
  const body = Buffer.from(`rollcall: ${message}\n`);
  const content = ['content-type', 'text/plain; charset=utf-8', 'content-length', String(body.length)];
  const headers = [...content, 'proxy-status', `rollcall; error=${error}`];
  return { reason: STATUS_CODES[status] ?? '', headers, body };
}

export function refuse(request: ClientRequest, refusal: Refusal): void {
  const { reason, headers, body } = partsOf(refusal);
  const { status } = refusal;
  // The client of a refused CONNECT or upgrade may already be sending the other protocol.
  if (status === 408 || request.head.method === 'CONNECT' || request.head.upgrade !== '') request.isPersistent = false;
  request.sendHead({ status, reason, lines: linesOf(headers), framing: body.length, isPersistent: true, upgrade: '' });
  if (request.head.method !== 'HEAD') request.sendData(body);
  request.sendEnd([]);
}

/** For an HTTP/1 connection that ends with it. */
export function refusalText(refusal: Refusal): string {
  const { reason, headers, body } = partsOf(refusal);
  return `HTTP/1.1 ${refusal.status} ${reason}\r\n${linesOf(headers)}Connection: close\r\n\r\n${body}`;
}
