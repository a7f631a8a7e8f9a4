// etcd's v3 discovery protocol (--discovery-token, --discovery-endpoints). A running cluster stores
// a cluster size, and founders register under a token. The first N of them by creation revision
// form the cluster, where N is that size. A token can be used for one cluster only.
//
//   /_etcd/registry/<token>/_config/size            3
//   /_etcd/registry/<token>/members/<member id>     infra1=http://10.0.0.1:2380
//
// A member that returns with the same id and value continues where it was; with another value, it
// is refused.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { isLasting } from '../../common/client/stream-errors.ts';
import { createWatcher, type Watcher } from '../../common/client/watch/watcher.ts';
import { StartError } from '../../common/runtime/role.ts';
import { RangeRequest, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import { get, isAbsent, put } from '../../common/wire/api/txn.ts';
import { type BootstrapEnvironment, givenUp } from './environment.ts';
import { type DiscoveryProtocol, gatherMembers, type OwnRegistration } from './gather-members.ts';
import {
  type DiscoveryOutcome,
  discoveryError,
  parseSize,
  type Registration,
  sizeMissing,
} from './registered-members.ts';

export interface V3DiscoverySource {
  /** The cluster that provides the discovery service. */
  readonly service: Service;
  /** Its endpoints, for the log. */
  readonly endpoints: string;
  readonly token: string;
  /** --discovery-request-timeout; defaults to 5 s, as in etcd. */
  readonly requestTimeoutMs?: number | undefined;
}

const registryPrefix = '/_etcd/registry';
const requestMsDefault = 5_000;

/** `own`: registers this node, if it is to be a member. */
export function discoverByV3(
  source: V3DiscoverySource,
  own: OwnRegistration | undefined,
  environment: BootstrapEnvironment,
): Promise<DiscoveryOutcome> {
  return gatherMembers(new V3Discovery(source, environment), own, environment);
}

class V3Discovery implements DiscoveryProtocol {
  readonly #source: V3DiscoverySource;
  readonly #environment: BootstrapEnvironment;
  readonly service: string;
  readonly #sizeKey: string;
  readonly #membersPrefix: string;

  constructor(source: V3DiscoverySource, environment: BootstrapEnvironment) {
    this.#source = source;
    this.#environment = environment;
    this.service = source.endpoints;
    const token = `${registryPrefix}/${source.token}`;
    this.#sizeKey = `${token}/_config/size`;
    this.#membersPrefix = `${token}/members/`;
  }

  async size(): Promise<number> {
    const { kvs } = await this.#ask((call) =>
      this.#source.service.range(RangeRequest.create({ key: Buffer.from(this.#sizeKey) }), call),
    );
    if (kvs.length === 0) throw discoveryError('sizeNotFound', sizeMissing(this.#sizeKey));
    return parseSize(kvs[0]!.value.toString('utf8'), this.#sizeKey);
  }

  async read() {
    const { kvs, header } = await this.#ask((call) =>
      this.#source.service.range(RangeRequest.create(prefixRange(this.#membersPrefix)), call),
    );
    const registrations: Registration[] = [];
    for (const { key, value, createRevision } of kvs) {
      const id = key.toString('utf8').slice(this.#membersPrefix.length).trim();
      const text = value.toString('utf8').trim();
      if (text.includes('=')) registrations.push({ id, value: text, created: createRevision });
      else this.#environment.log.warn('invalid peer info returned from discovery service', { id, value: text });
    }
    return { registrations, position: header!.revision };
  }

  /**
   * Creates the key unless it exists: if the response was lost, the retry must not register this
   * member twice.
   */
  async register(id: string, value: string) {
    const key = Buffer.from(this.#membersPrefix + id);
    const request = TxnRequest.create({
      compare: [isAbsent(key)],
      success: [put(key, value)],
      failure: [get(key)],
    });
    const answer = await this.#ask((call) => this.#source.service.txn(request, call));
    const present = answer.responses[0]?.responseRange?.kvs[0]?.value.toString('utf8');
    return { place: { key: key.toString() }, present: answer.succeeded ? undefined : present };
  }

  /** Resolves when a key below the members' prefix is, or may be, newer than `revision`. */
  change(revision: number): Promise<void> {
    const { clock, random, signal } = this.#environment;
    return new Promise((resolve, reject) => {
      // A service in this process may end the watch before the call that creates it returns.
      let watcher: Watcher | undefined;
      let over = false;
      const settle = (error?: Error): void => {
        over = true;
        watcher?.close();
        signal?.removeEventListener('abort', abort);
        if (error === undefined) resolve();
        else reject(error);
      };
      const abort = (): void => settle(givenUp());
      watcher = createWatcher(this.#source.service, {
        clock,
        random,
        ...prefixRange(this.#membersPrefix),
        startRevision: revision + 1,
        onEvents: () => settle(),
        onCompacted: () => settle(),
        onRefused: (error) => settle(refusal(error)),
      });
      if (over) watcher.close();
      else if (signal?.aborted) abort();
      else signal?.addEventListener('abort', abort, { once: true });
    });
  }

  /**
   * A permanent refusal (for example, a missing permission) ends the search; everything else is
   * retried.
   */
  async #ask<T>(request: (call: ReturnType<typeof outgoingCall>) => T | Promise<T>): Promise<T> {
    try {
      return await request(outgoingCall({ timeoutMs: this.#source.requestTimeoutMs ?? requestMsDefault }));
    } catch (error) {
      if (error instanceof ApiError && isLasting(error)) throw refusal(error);
      throw error;
    }
  }
}

function refusal(error: Error): StartError {
  return new StartError(`failed to join discovery cluster (${error.message})`, { cause: error });
}
