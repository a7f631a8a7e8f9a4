// A permission is one range of keys, so "any service, but only my instances" cannot be granted in
// advance. When the cluster denies a write to this host's own instances, the host asks for the right
// to those services, and writes once more.

import { withCalls } from '../../common/client/with-calls.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { keyOfDrained } from '../../registry/records/drains/drained-instances.ts';
import { parseKey } from '../../registry/records/layouts/key-layout.ts';
import type { PermissionsAnswer } from '../trust/join-routes.ts';

export interface PermissionsOptions extends TaskEnvironment {
  readonly node: string;
  readonly ask: (services: readonly string[]) => Promise<PermissionsAnswer>;
  readonly tokenId: () => string;
  /** The host has just joined, so its first write of an instance would be denied. */
  readonly isNew?: boolean;
}

export const notAllowedText = 'the join token of this host does not allow this service';

/** Their names fit one request. */
const batchMax = 100;
const answersMax = 10_000;
const retry = { minMs: 5_000, maxMs: 60_000 } as const;

export class PermissionsOnDemand {
  readonly #options: PermissionsOptions;
  /** By service, for the token with this id. */
  #known = { tokenId: '', answers: new Map<string, 'asked' | 'refused'>() };
  /** The services for the next request, which begins when the last one has ended. */
  #next: { readonly services: Set<string>; readonly done: Promise<void> } | undefined;
  #last: Promise<unknown> = Promise.resolve();
  /** Services that were written without asking. */
  readonly #unasked = new Set<string>();
  readonly #task: Task;
  #hasAsked = false;

  constructor(options: PermissionsOptions) {
    this.#options = options;
    this.#task = new Task(options, {
      name: 'ask for the rights to services',
      retry,
      isPatient: true,
      run: () => this.#askAhead(),
    });
  }

  get #answers(): Map<string, 'asked' | 'refused'> {
    const tokenId = this.#options.tokenId();
    if (tokenId !== this.#known.tokenId) this.#known = { tokenId, answers: new Map() };
    return this.#known.answers;
  }

  close(): void {
    void this.#task.stop();
  }

  /** Returns a client that asks for missing rights. */
  over<Client extends Service>(client: Client): Client {
    return withCalls(client, {
      put: (request, call) => this.#run([request.key], () => client.put(request, call)),
      deleteRange: (request, call) => this.#run([request.key], () => client.deleteRange(request, call)),
      txn: (request, call) => this.#run(writtenKeys(request), () => client.txn(request, call)),
    });
  }

  /** Asks for many services in few requests. Never rejects: a write that is denied asks again. */
  async prepare(services: Iterable<string>): Promise<void> {
    const unknown = [...services].filter((service) => !this.#answers.has(service));
    await Promise.allSettled(unknown.map((service) => this.#ask(service)));
  }

  async #run<T>(keys: readonly Buffer[], write: () => MaybePromise<T>): Promise<T> {
    const services = keys.flatMap((key) => this.#serviceOf(key.toString()));
    if (this.#options.isNew === true && !this.#hasAsked && services.length > 0) await this.prepare(services);
    try {
      const result = await write();
      for (const service of services) if (!this.#answers.has(service)) this.#unasked.add(service);
      if (this.#unasked.size > 0) this.#task.want();
      return result;
    } catch (error) {
      if (!isApiError(error, 'permissionDenied')) throw error;
      const hopeful = (): string[] => services.filter((service) => this.#answers.get(service) !== 'refused');
      // After a denial, writes that share a transaction are sent alone. So only those without a right get this failure.
      await Promise.all(hopeful().map((service) => this.#ask(service))).catch((failure: unknown) =>
        Promise.reject(new Set(services).size > 1 ? error : failure),
      );
      if (hopeful().length === 0) throw error;
      return write();
    }
  }

  /**
   * Authentication may be off. When it is enabled, a lease with a key that this host may not write
   * could not be renewed any more.
   */
  async #askAhead(): Promise<void> {
    await Promise.all(
      Array.from(this.#unasked, (service) => this.#ask(service).then(() => this.#unasked.delete(service))),
    );
  }

  /** Empty unless it is an instance of this host, or its drain mark. */
  #serviceOf(key: string): string[] {
    const parsed = parseKey(keyOfDrained(key) ?? key);
    return parsed.kind === 'instance' && parsed.id.startsWith(`${this.#options.node}~`) ? [parsed.service] : [];
  }

  #ask(service: string): Promise<void> {
    if (this.#next === undefined || this.#next.services.size >= batchMax) {
      const services = new Set<string>();
      const done = this.#last.then(() => this.#send(services));
      this.#next = { services, done };
      // The writes that wait for `done` get its error.
      this.#last = done.catch(() => {});
    }
    this.#next.services.add(service);
    return this.#next.done;
  }

  async #send(services: ReadonlySet<string>): Promise<void> {
    const { ask, log } = this.#options;
    if (this.#next?.services === services) this.#next = undefined;
    const { allowed, refused } = await ask([...services]).finally(() => {
      this.#hasAsked = true;
    });
    if (this.#answers.size > answersMax) this.#answers.clear();
    for (const service of services) {
      const answer = refused.includes(service) ? 'refused' : 'asked';
      if (answer === 'refused' && this.#answers.get(service) !== answer) {
        log.warn(notAllowedText, { service, allowed: allowed.join() });
      }
      this.#answers.set(service, answer);
    }
  }
}

function writtenKeys({ failure, success }: TxnRequest): Buffer[] {
  return [...success, ...failure].flatMap(({ requestDeleteRange, requestPut, requestTxn }) =>
    requestTxn === undefined ? ((requestPut ?? requestDeleteRange)?.key ?? []) : writtenKeys(requestTxn),
  );
}
