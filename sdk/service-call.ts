// One request to a service: it goes to one instance after the other, until one has taken it. A request is repeated
// only if no instance can have seen it, or if it is safe and has no body.

import type { Dispatcher } from 'undici';
import type { InstanceChoice, Target } from './instance-choice.ts';

type Handler = Dispatcher.DispatchHandler;
type Arguments<Name extends keyof Handler> = Parameters<NonNullable<Handler[Name]>>;

export interface CallParts {
  readonly connections: Dispatcher;
  readonly choice: InstanceChoice;
  /** `http:` or `https:`, and the name as the program has written it. */
  readonly url: { readonly protocol: string; readonly host: string };
}

const attemptsMax = 5;
const safeMethods = ['GET', 'HEAD', 'OPTIONS'];
const brokenCodes = ['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET'];
/** The request is at fault, or the program has ended the dispatcher. */
const ownCodes = ['UND_ERR_INVALID_ARG', 'UND_ERR_CLOSED', 'UND_ERR_DESTROYED', 'UND_ERR_ABORTED'];

export class ServiceCall implements Handler {
  readonly #parts: CallParts;
  readonly #request: Dispatcher.DispatchOptions;
  readonly #handler: Handler;
  readonly #tried: Target[] = [];
  #stage: 'connecting' | 'sent' | 'answered' = 'connecting';

  constructor(parts: CallParts, request: Dispatcher.DispatchOptions, handler: Handler) {
    this.#parts = parts;
    this.#request = { ...request, headers: withHost(request.headers, parts.url.host) };
    this.#handler = handler;
  }

  /** Returns false if no instance is left. */
  attempt(): boolean {
    const { choice, connections, url } = this.#parts;
    const target = this.#tried.length < attemptsMax ? choice.next(this.#tried) : undefined;
    if (target === undefined) return false;
    this.#tried.push(target);
    this.#stage = 'connecting';
    target.calls++;
    connections.dispatch({ ...this.#request, origin: `${url.protocol}//${target.hostPort}` }, this);
    return true;
  }

  onRequestStart(controller: Dispatcher.DispatchController, context: unknown): void {
    this.#stage = 'sent';
    this.#handler.onRequestStart?.(controller, context);
  }

  onRequestUpgrade(...upgrade: Arguments<'onRequestUpgrade'>): void {
    this.#parts.choice.resume(this.#ended());
    this.#handler.onRequestUpgrade?.(...upgrade);
  }

  onResponseStarted(): void {
    this.#stage = 'answered';
    this.#handler.onResponseStarted?.();
  }

  onResponseStart(...head: Arguments<'onResponseStart'>): void {
    this.#stage = 'answered';
    this.#parts.choice.resume(this.#tried.at(-1)!);
    this.#handler.onResponseStart?.(...head);
  }

  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    this.#handler.onResponseData?.(controller, chunk);
  }

  onResponseEnd(...end: Arguments<'onResponseEnd'>): void {
    this.#ended();
    this.#handler.onResponseEnd?.(...end);
  }

  onResponseError(controller: Dispatcher.DispatchController, error: NodeJS.ErrnoException): void {
    const [target, { body, method }, { code = '' }] = [this.#ended(), this.#request, error];
    const isUnsent = this.#stage === 'connecting' && !ownCodes.includes(code);
    const isBroken = this.#stage === 'sent' && brokenCodes.includes(code) && safeMethods.includes(method) && !body;
    if (isUnsent) this.#parts.choice.pause(target);
    if (!(isUnsent || isBroken) || !this.attempt()) this.#handler.onResponseError?.(controller, error);
  }

  #ended(): Target {
    const target = this.#tried.at(-1)!;
    target.calls--;
    return target;
  }
}

type Headers = Dispatcher.DispatchOptions['headers'];

/** The instance gets the name that was called, which TLS also checks. */
function withHost(headers: Headers, host: string): NonNullable<Headers> {
  const isHost = (name: unknown): boolean => String(name).toLowerCase() === 'host';
  if (!headers || !(Symbol.iterator in headers))
    return Object.keys(headers ?? {}).some(isHost) ? headers! : { host, ...headers };
  // A list has names and values in turn, or pairs.
  const all = [...(headers as Iterable<unknown>)];
  const flat = (Array.isArray(all[0]) ? all.flat() : all) as string[];
  return flat.some((name, at) => at % 2 === 0 && isHost(name)) ? flat : ['host', host, ...flat];
}
