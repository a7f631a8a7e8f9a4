// The dispatcher that `fetch` takes: it decides whether a host name is that of a service, and passes all other requests
// to the program's usual dispatcher.

import { randomBytes } from 'node:crypto';
import { Agent, Dispatcher, getGlobalDispatcher } from 'undici';
import { AgentLink, type AgentOptions, awaited } from './agent-link.ts';
import { ownService } from './registration.ts';
import { type CallParts, ServiceCall } from './service-call.ts';
import { ServiceFeed } from './service-feed.ts';

export interface DispatcherOptions extends AgentOptions {
  /** The service that makes the calls. Default: the one that this program has registered, or ROLLCALL_SERVICE. */
  readonly caller?: string;
  /** The domains that the agent's host may have. Default: rollcall.internal and consul. */
  readonly domains?: readonly string[];
}

/** What Node's own `fetch` takes. It is also a dispatcher of the package undici. */
export type FetchDispatcher = Dispatcher & import('undici-types').Dispatcher;

declare global {
  // TypeScript's library for browsers, which is the default, lacks this field.
  interface RequestInit {
    dispatcher?: import('undici-types').Dispatcher;
  }
}

/** The kernel repeats a lost SYN after one second. */
const connectTimeoutMs = 3_000;

let shared: Dispatcher | undefined;

/** Without options, each call returns the same dispatcher. One with options is new, so keep it. */
export function dispatcher(options?: DispatcherOptions): FetchDispatcher {
  if (options === undefined) shared ??= new ServiceDispatcher({});
  const made = options === undefined ? shared : new ServiceDispatcher(options);
  return made as unknown as FetchDispatcher;
}

interface Name extends CallParts {
  readonly feed: ServiceFeed;
  /** It is below a domain of Rollcall. A single word may also be the name of a machine. */
  readonly isCertain: boolean;
}

class ServiceDispatcher extends Dispatcher {
  readonly #options: DispatcherOptions;
  readonly #link: AgentLink;
  readonly #connections = new Agent({ connectTimeout: connectTimeoutMs });
  /** Taken now, because the program may make this one the global dispatcher. */
  readonly #usual = getGlobalDispatcher();
  /** By origin. */
  readonly #names = new Map<string, Name>();

  constructor(options: DispatcherOptions) {
    super();
    this.#options = options;
    this.#link = new AgentLink(options);
  }

  override dispatch(request: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    const origin = String(request.origin);
    const name = this.#names.get(origin) ?? this.#follow(origin);
    if (name === undefined) return this.#usual.dispatch(request, handler);
    name.feed.isUsed = true;
    if (name.feed.isAnswered || (name.feed.hasWaited && !name.isCertain)) this.#send(name, request, handler);
    else void name.feed.answered().then(() => this.#send(name, request, handler));
    return true;
  }

  /** Waits for the open requests. Drains then no longer wait for this program. */
  override close(): Promise<void> {
    return this.#connections.close().finally(() => this.#leave());
  }

  override destroy(): Promise<void> {
    return this.#connections.destroy().finally(() => this.#leave());
  }

  #send(name: Name, request: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): void {
    const { feed, isCertain, url } = name;
    if (isCertain ? feed.isForeign : !feed.wasRegistered) this.#usual.dispatch(request, handler);
    else if (!new ServiceCall(name, request, handler).attempt()) {
      const error = feed.problem ?? new Error(`${url.host} has no available instance`);
      handler.onResponseError?.(undefined as never, error);
    }
  }

  /** Undefined if the origin cannot be that of a service. */
  #follow(origin: string): Name | undefined {
    const { domains = ['rollcall.internal', 'consul'] } = this.#options;
    const url = new URL(origin);
    const isBelow = (domain: string): boolean => url.hostname.replace(/\.$/, '').endsWith(`.${domain}`);
    // Nodes and prepared queries are left to DNS.
    const isCertain = /\.(?:service|instance|virtual)\./.test(url.hostname) && domains.some(isBelow);
    if (!isCertain && (url.hostname === 'localhost' || !/^[\w-]+$/.test(url.hostname))) return undefined;
    const caller = (): string | undefined => this.#options.caller ?? ownService ?? process.env.ROLLCALL_SERVICE;
    const client = `${caller() ?? 'a program'} (SDK ${randomBytes(4).toString('hex')})`;
    const onIdle = (): void => void (this.#names.delete(origin) && feed.close());
    const feed = new ServiceFeed({ name: url.host, link: this.#link, client, caller, onIdle });
    const { host, protocol } = url;
    const name = { feed, isCertain, url: { host, protocol }, choice: feed.choice, connections: this.#connections };
    return this.#names.getOrInsert(origin, name);
  }

  async #leave(): Promise<void> {
    if (shared === this) shared = undefined;
    await awaited(Promise.all(Array.from(this.#names.values(), ({ feed }) => feed.close())));
    this.#names.clear();
  }
}
