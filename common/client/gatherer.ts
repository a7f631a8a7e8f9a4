// Sends the operations of one turn as one transaction, which costs a cluster about half as much as a call for
// each. If the cluster refuses the transaction, each is sent alone, so a denied key fails only itself.

import type { Clock } from '../runtime/clock.ts';
import type { MaybePromise } from '../wire/api/call.ts';
import { isApiError } from '../wire/api/errors.ts';
import { ApiError, Status } from '../wire/api/status.ts';

/** Below etcd's default limits of 128 operations and 1.5 MiB. */
const limits = { operations: 100, bytes: 256 * 1024 } as const;

export interface GathererOptions<Request, Response> {
  readonly clock: Clock;
  readonly one: (request: Request) => MaybePromise<Response>;
  /** Resolves with the responses in the order of the requests. */
  readonly all: (requests: readonly Request[]) => Promise<readonly Response[]>;
}

interface Group<Request, Response> {
  readonly requests: Request[];
  operations: number;
  bytes: number;
  /** Undefined if each request must go alone. */
  readonly responses: Promise<readonly Response[] | undefined>;
}

export class Gatherer<Request, Response> {
  readonly #options: GathererOptions<Request, Response>;
  #filling: Group<Request, Response> | undefined;

  constructor(options: GathererOptions<Request, Response>) {
    this.#options = options;
  }

  /** `operations`: how many places it takes in the longest list of the transaction. */
  async send(request: Request, bytes = 0, operations = 1): Promise<Response> {
    const filling = this.#filling;
    const fits =
      filling && filling.operations + operations <= limits.operations && filling.bytes + bytes <= limits.bytes;
    const group = fits ? filling : this.#begin();
    const place = group.requests.push(request) - 1;
    group.operations += operations;
    group.bytes += bytes;
    return (await group.responses)?.[place] ?? this.#options.one(request);
  }

  #begin(): Group<Request, Response> {
    const { all, clock } = this.#options;
    const requests: Request[] = [];
    const responses = new Promise<void>((resolve) => clock.atTurnEnd(resolve)).then(() => {
      if (this.#filling?.requests === requests) this.#filling = undefined;
      if (requests.length === 1) return undefined;
      return all(requests).catch((error: unknown) => (mayWorkAlone(error) ? undefined : Promise.reject(error)));
    });
    this.#filling = { requests, operations: 0, bytes: 0, responses };
    return this.#filling;
  }
}

/** The transaction has had no effect, because of one operation or of its size. */
function mayWorkAlone(error: unknown): boolean {
  if (!(error instanceof ApiError) || isApiError(error, 'tooManyRequests')) return false;
  const { status } = error;
  return (
    status === Status.PERMISSION_DENIED || status === Status.INVALID_ARGUMENT || status === Status.RESOURCE_EXHAUSTED
  );
}
