// The `Call` that code inside this process makes to a `Service`: the client, a fake, or the core
// node itself. Carries metadata and a deadline, which the transport of the service enforces.

import type { Call } from '../wire/api/call.ts';

export interface OutgoingCallOptions {
  /** Lower-case names, for instance `authorization` or `hasleader`. */
  readonly metadata?: ReadonlyMap<string, string> | undefined;
  readonly timeoutMs?: number | undefined;
  /** The name of the caller in the service's logs; default `local`. */
  readonly peer?: string;
  /** See `Call`. */
  readonly certificateName?: string | undefined;
  /** See `Call`. */
  readonly isRepeatable?: boolean | undefined;
}

export interface OutgoingCall extends Call {
  /** Cancels the call. Idempotent. */
  cancel(): void;
}

const noMetadata: ReadonlyMap<string, string> = new Map();

export function outgoingCall(options: OutgoingCallOptions = {}): OutgoingCall {
  return new LocalCall(options);
}

/** The same call, for the same user, with more metadata. */
export function withMetadata(call: Call, more: Call['metadata']): Call {
  return {
    ...call,
    metadata: new Map([...call.metadata, ...more]),
    get cancelled() {
      return call.cancelled;
    },
    onCancel: (listener) => call.onCancel(listener),
  };
}

class LocalCall implements OutgoingCall {
  readonly metadata: ReadonlyMap<string, string>;
  readonly timeoutMs: number | undefined;
  readonly peer: string;
  readonly certificateName: string | undefined;
  readonly isRepeatable: boolean | undefined;
  #listeners: (() => void)[] = [];
  #isCancelled = false;

  constructor({
    certificateName,
    isRepeatable,
    metadata = noMetadata,
    peer = 'local',
    timeoutMs,
  }: OutgoingCallOptions) {
    this.metadata = metadata;
    this.timeoutMs = timeoutMs;
    this.peer = peer;
    this.isRepeatable = isRepeatable;
    this.certificateName = certificateName;
  }

  get cancelled(): boolean {
    return this.#isCancelled;
  }

  onCancel(listener: () => void): void {
    if (this.#isCancelled) listener();
    else this.#listeners.push(listener);
  }

  cancel(): void {
    if (this.#isCancelled) return;
    this.#isCancelled = true;
    const listeners = this.#listeners;
    this.#listeners = [];
    for (const listener of listeners) listener();
  }
}

/**
 * etcd's WithRequireLeader: the server ends the stream with `no leader` instead of going silent.
 */
export const requireLeader: ReadonlyMap<string, string> = new Map([['hasleader', 'true']]);
