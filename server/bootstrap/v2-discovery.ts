// The older discovery protocol (--discovery URL): the same idea with the v2 keys API, at a URL that
// is a directory.
//
//   GET <url>/_config/size                        3
//   PUT <url>/<member id>?prevExist=false         value=infra1=http://10.0.0.1:2380
//   GET <url>?wait=true&recursive=true&waitIndex=7
//
// The oldest N entries by createdIndex form the cluster. Unlike in etcd, a member continues if its
// registration already exists with its own value: it was stopped before the others had registered.
// Whether it may found the cluster again is checked with the other members later.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { jsonAs } from '../../common/runtime/json-in.ts';
import type { BootstrapEnvironment } from './environment.ts';
import { type DiscoveryProtocol, gatherMembers, type OwnRegistration } from './gather-members.ts';
import type { HttpAnswer, HttpExchange, HttpRequest } from './http-exchange.ts';
import {
  type DiscoveryOutcome,
  discoveryError,
  parseSize,
  type Registration,
  sizeMissing,
} from './registered-members.ts';

export interface V2DiscoverySource {
  readonly url: string;
  /** HTTP to the service, possibly through --discovery-proxy. */
  readonly http: HttpExchange;
}

const requestMs = 5_000;
/**
 * Duration of one long poll. Afterwards the list is read again, so that a lost event cannot make it
 * wait forever.
 */
const pollMs = 60_000;

const keyNotFound = 100;
const nodeExists = 105;

/** `own`: registers this node, if it is to be a member. */
export function discoverByV2(
  source: V2DiscoverySource,
  own: OwnRegistration | undefined,
  environment: BootstrapEnvironment,
): Promise<DiscoveryOutcome> {
  return gatherMembers(new V2Discovery(source, environment), own, environment);
}

interface V2Node {
  readonly key: string;
  readonly value: string;
  readonly createdIndex: number;
  readonly nodes: readonly V2Node[];
}

class V2Discovery implements DiscoveryProtocol {
  readonly #source: V2DiscoverySource;
  readonly #environment: BootstrapEnvironment;
  /** The URL, without a trailing slash. */
  readonly service: string;

  constructor(source: V2DiscoverySource, environment: BootstrapEnvironment) {
    this.#source = source;
    this.#environment = environment;
    this.service = source.url.replace(/(?<!\/)\/+$/, '');
  }

  async size(): Promise<number> {
    const key = `${this.service}/_config/size`;
    const answer = await this.#request({ method: 'GET', url: key, timeoutMs: requestMs });
    if (errorCodeOf(answer) === keyNotFound) throw discoveryError('sizeNotFound', sizeMissing(key));
    return parseSize(nodeOf(answer).value, key);
  }

  async read() {
    const answer = await this.#request({ method: 'GET', url: `${this.service}?quorum=true`, timeoutMs: requestMs });
    const registrations: Registration[] = nodeOf(answer)
      .nodes.map(({ key, value, createdIndex }) => ({ id: baseName(key), value, created: createdIndex }))
      .filter(({ id }) => id !== '_config');
    const index = Number(answer.headers.get('x-etcd-index'));
    if (!Number.isSafeInteger(index)) throw discoveryError('badEndpoint', `${this.service} did not send X-Etcd-Index`);
    return { registrations, position: index };
  }

  async register(id: string, value: string) {
    const url = `${this.service}/${id}`;
    const answer = await this.#request({
      method: 'PUT',
      url: `${url}?prevExist=false`,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: new URLSearchParams({ value }).toString(),
      timeoutMs: requestMs,
    });
    if (errorCodeOf(answer) !== nodeExists) {
      nodeOf(answer);
      return { place: { url } };
    }
    const stored = await this.#request({ method: 'GET', url: `${url}?quorum=true`, timeoutMs: requestMs });
    return { place: { url }, present: nodeOf(stored).value };
  }

  /** Resolves after a change or a timeout; in both cases the caller reads the whole list again. */
  async change(index: number): Promise<void> {
    const url = `${this.service}?wait=true&recursive=true&waitIndex=${index + 1}`;
    const { clock, log } = this.#environment;
    const startMs = clock.monotonicMs();
    try {
      await this.#source.http({ method: 'GET', url, timeoutMs: pollMs }, this.#environment.signal);
    } catch (error) {
      // An interrupted or expired long poll is normal. If the service is down, the next read will
      // show it.
      log.debug('waiting at the discovery service ended', {
        error: messageOf(error),
        afterMs: clock.monotonicMs() - startMs,
      });
    }
  }

  /** Rejects if the service reports an internal error, so that the request is retried. */
  async #request(request: HttpRequest): Promise<HttpAnswer> {
    const answer = await this.#source.http(request, this.#environment.signal);
    if (answer.status >= 500)
      throw new Error(`${request.url} answered ${answer.status}: ${answer.body.slice(0, 200).trim()}`);
    return answer;
  }
}

function errorCodeOf({ body, status }: HttpAnswer): number | undefined {
  if (status < 400) return undefined;
  return answerOf(body).errorCode;
}

/** Throws a StartError unless the response is a node. */
function nodeOf({ status, body }: HttpAnswer): V2Node {
  const { node } = answerOf(body);
  if (status >= 300 || node === undefined) {
    throw discoveryError('badEndpoint', `answered ${status}: ${body.slice(0, 200).trim()}`);
  }
  return node;
}

const nodeSchema: field.Field<V2Node> = v.object({
  key: field.string,
  value: field.string,
  createdIndex: field.number,
  nodes: field.list(v.lazy(() => nodeSchema)),
});
const answerSchema = v.object({ errorCode: field.optionalNumber, node: field.optional(nodeSchema) });

function answerOf(body: string): field.Value<typeof answerSchema> {
  const answer = jsonAs(answerSchema, body);
  if (answer === undefined) throw discoveryError('badEndpoint', `not JSON: ${body.slice(0, 200).trim()}`);
  return answer;
}

function baseName(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}
