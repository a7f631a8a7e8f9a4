// What the bridge and the commands of a move ask of a Consul, and how they know that they may believe
// it. Consul answers a reader without rights as if there were nothing to read.

import * as v from 'valibot';
import { HttpError } from '../http/http-error.ts';
import { expected } from '../runtime/json-in.ts';

/** Our hosts send it with `status/leader`, so that nothing takes one of them for Consul. */
export const rollcallHeader = 'X-Rollcall-Version';
export const anonymousAccessor = '00000000-0000-0000-0000-000000000002';
/** Stands for a secret that the reader does not get. */
export const hiddenSecret = '<hidden>';
/** For a client that has taken it for a secret. */
export const hiddenSecretText = `${hiddenSecret} is a placeholder: the secret of a token is shown only when the token is created`;
const messageCharsMax = 300;

export interface ConsulRequest {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Without `/v1/`, with its query. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Integers beyond the safe range arrive as bigints. It takes longer. */
  readonly isExact?: boolean;
  /** Makes it a blocking query. */
  readonly after?: { readonly index: number; readonly waitMs: number } | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ConsulAnswer {
  readonly value: unknown;
  /** The length of its JSON. */
  readonly chars: number;
  readonly index: number;
  /** The token may not read all of it. Consul says so from 1.11 on, and not to the anonymous token. */
  readonly isFiltered: boolean;
}

export interface ConsulApi {
  /** Rejects with a ConsulError unless the status is 200, or with an error of the connection. */
  request(request: ConsulRequest): Promise<ConsulAnswer>;
}

export class ConsulError extends HttpError {
  override readonly name = 'ConsulError';
  /** A 404 may only mean that the token may not see it. */
  readonly isFiltered: boolean;
  /** A 404 for keys has one too. */
  readonly index: number;

  constructor(status: number, text: string, isFiltered = false, retryAfterMs = 0, index = 0) {
    super(`${text.slice(0, messageCharsMax).replace(/\s+/g, ' ').trim() || 'the request failed'} (${status})`, {
      status,
      retryAfterMs,
    });
    this.isFiltered = isFiltered;
    this.index = index;
  }
}

/** Rejects unless this is a Consul with a leader, which knows the token or has no ACLs. */
export async function verifyConsul(api: ConsulApi, signal?: AbortSignal): Promise<{ readonly hasAcls: boolean }> {
  const { value: leader } = await api.request({ path: 'status/leader', signal });
  if (leader === '') throw new Error('it has no leader');
  try {
    const { value } = await api.request({ path: 'acl/token/self', signal });
    if (expected(v.object({ AccessorID: v.nullish(v.string()) }), value, 'a token').AccessorID !== anonymousAccessor)
      return { hasAcls: true };
  } catch (error) {
    if (!(error instanceof ConsulError) || ![400, 401, 403].includes(error.status)) throw error;
    if (error.status === 401) return { hasAcls: false };
    throw new Error(`it has ACLs, and needs a valid token in --consul-token-file: ${error.message}`, { cause: error });
  }
  throw new Error('it has ACLs, and needs a token in --consul-token-file');
}
