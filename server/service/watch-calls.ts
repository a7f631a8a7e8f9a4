// Watches of clients that may be limited to some keys. A watch needs the permission to read its
// range, when it is created and as long as it lasts. That its token expires meanwhile does not
// matter, but a new password ends the stream: its client reopens it and authenticates again.

import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import type { WatchRequest, WatchResponse } from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { AuthStore } from '../auth/auth-store.ts';
import type { Permissions } from '../auth/permissions.ts';
import type { Requester } from '../commands/generated/commands.ts';
import type { KeyRange } from '../mvcc/key-range.ts';
import type { WatchHub } from '../watch/watch-hub.ts';
import type { WatchOwner } from '../watch/watch-stream.ts';
import type { Callers } from './callers.ts';
import type { ClientHolder, Clients } from './client-limits.ts';
import type { Headers } from './headers.ts';

/** How many requests of a stream may wait until its client is known. */
const heldRequestsMax = 10_000;

export interface WatchCallsOptions {
  readonly hub: WatchHub;
  readonly store: AuthStore;
  readonly permissions: Permissions;
  readonly callers: Callers;
  readonly headers: Headers;
  readonly clients: Clients;
}

export class WatchCalls {
  readonly #options: WatchCallsOptions;

  constructor(options: WatchCallsOptions) {
    this.#options = options;
    options.store.onChange((kind) => {
      if (kind !== 'addition') options.hub.permissionsChanged();
    });
  }

  open(call: Call, out: Outbound<WatchResponse>): Inbound<WatchRequest> {
    const { hub, headers } = this.#options;
    const owner = new CallingOwner(this.#options, call);
    const stream = hub.open({ out, header: (revision) => headers.at(revision), owner });
    return new IdentifiedRequests(stream, out, owner);
  }
}

class CallingOwner implements WatchOwner {
  readonly #options: WatchCallsOptions;
  readonly #call: Call;
  #requester: Requester | undefined;
  /** Known from the first watch on. */
  #client: ClientHolder | undefined;
  #password: Buffer | undefined;
  /** Why the client could not be identified. */
  #unknown: Error | undefined;
  /** Its user and roles when all its watches were checked; undefined without authentication. */
  #records: readonly unknown[] | undefined;

  constructor(options: WatchCallsOptions, call: Call) {
    this.#options = options;
    this.#call = call;
  }

  /**
   * Finds out who the client is; returns a promise if that takes longer than this turn. It rejects
   * if that could not be decided, because there is no leader, for example.
   */
  identify({ createRequest }: WatchRequest): Promise<void> | undefined {
    const { callers, store } = this.#options;
    if (createRequest === undefined || !store.enabled) return undefined;
    const key = createRequest.key.length === 0 ? Buffer.of(0) : createRequest.key;
    const admission = callers.admit(this.#call, (permissions, requester) => {
      this.#identified(requester);
      permissions.read(requester, key, createRequest.rangeEnd);
    });
    if (!(admission instanceof Promise)) return undefined;
    return admission.then(
      () => undefined,
      (error: Error) => {
        if (error instanceof ApiError && error.status === Status.UNAVAILABLE) throw error;
        // This refusal is repeated when the watch is created.
        if (!isApiError(error, 'permissionDenied')) this.#unknown = error;
      },
    );
  }

  #identified(requester: Requester | undefined): void {
    this.#requester = requester;
    this.#password = this.#options.store.find(requester?.user ?? '')?.password;
    this.#unknown = undefined;
    if (this.#client === undefined) this.hasChanged();
  }

  hasChanged(): boolean {
    const { store } = this.#options;
    const [before, now] = [this.#records, store.enabled ? store.recordsOf(this.#requester?.user ?? '') : undefined];
    this.#records = now;
    if (this.#unknown !== undefined || now === undefined || now.length !== before?.length) return true;
    return now.some((record, at) => record !== before[at]);
  }

  takeWatch(): boolean {
    const { clients } = this.#options;
    this.#client ??= clients.holderOf(this.#call);
    return clients.take(this.#client, 'watches');
  }

  releaseWatches(count: number): void {
    if (count > 0) this.#options.clients.release(this.#client!, 'watches', count);
  }

  refusal(range: KeyRange): string | undefined {
    const { store, permissions } = this.#options;
    if (this.#unknown !== undefined) return cancelReason(this.#unknown);
    if (!store.enabled) return undefined;
    try {
      permissions.watch(this.#requester?.user, range);
      return undefined;
    } catch (error) {
      return cancelReason(error);
    }
  }

  ended(): Error | undefined {
    const { store } = this.#options;
    if (!store.enabled || this.#password === undefined) return undefined;
    if (store.find(this.#requester?.user ?? '')?.password.equals(this.#password)) return undefined;
    return new ApiError(Status.UNAVAILABLE, 'rollcall: the password of this user was changed');
  }
}

const codeNames: Partial<Record<Status, string>> = {
  [Status.INVALID_ARGUMENT]: 'InvalidArgument',
  [Status.PERMISSION_DENIED]: 'PermissionDenied',
  [Status.UNAUTHENTICATED]: 'Unauthenticated',
};

/**
 * clientv3 compares the reason with Go's text of the whole status, and then authenticates again.
 */
function cancelReason(error: unknown): string {
  if (!(error instanceof ApiError)) throw error;
  const name = codeNames[error.status];
  return name === undefined ? error.message : `rpc error: code = ${name} desc = ${error.message}`;
}

/** Passes requests on in order, each after its client has been identified. */
class IdentifiedRequests implements Inbound<WatchRequest> {
  readonly #stream: Inbound<WatchRequest>;
  readonly #out: Outbound<WatchResponse>;
  readonly #owner: CallingOwner;
  /** Undefined while nothing waits. */
  #held: WatchRequest[] | undefined;
  #over = false;

  constructor(stream: Inbound<WatchRequest>, out: Outbound<WatchResponse>, owner: CallingOwner) {
    this.#stream = stream;
    this.#out = out;
    this.#owner = owner;
  }

  message(request: WatchRequest): void {
    if (this.#over) return;
    if (this.#held !== undefined) {
      if (this.#held.length < heldRequestsMax) this.#held.push(request);
      else this.#fail(apiError('tooManyRequests'));
      return;
    }
    const waiting = this.#owner.identify(request);
    if (waiting === undefined) this.#stream.message(request);
    else this.#hold(request, waiting);
  }

  #hold(request: WatchRequest, waiting: Promise<void>): void {
    this.#held = [];
    waiting.then(
      () => {
        const held = this.#held ?? [];
        this.#held = undefined;
        if (this.#over) return;
        this.#stream.message(request);
        for (const later of held) this.message(later);
      },
      // Clients open a broken stream again, but give up a watch that was refused.
      (error: Error) => this.#fail(error),
    );
  }

  #fail(error: Error): void {
    if (this.#over) return;
    this.cancel();
    this.#out.fail(error);
  }

  end(): void {
    this.#stream.end();
  }

  cancel(error?: Error): void {
    if (this.#over) return;
    this.#over = true;
    this.#stream.cancel(error);
  }
}
