// While a host forwards keys and sessions to Consul, Consul judges the token of those requests. So a login
// with an imported method is made there too, and the host's token takes Consul's secret. It ends there too.

import * as v from 'valibot';
import { jsonAs } from '../../common/runtime/json-in.ts';
import type { Holder } from '../../common/runtime/limits/fair-share.ts';
import { isUuid } from '../../common/runtime/uuid.ts';
import type { ConsulUpstream } from '../forward/consul-upstream.ts';
import { headersForConsul } from '../forward/forwarded-message.ts';
import { Refusal } from '../refusal.ts';

const answerBytesMax = 256 * 1024;
const messageCharsMax = 300;

export interface TokenIds {
  readonly id: string;
  readonly secret: string;
  /** See `Login`. */
  readonly consulIndex?: number;
}

/** Undefined if that Consul has no ACLs. Rejects with a Refusal. */
export async function logInToConsul(
  upstream: ConsulUpstream,
  body: unknown,
  holder: Holder,
): Promise<TokenIds | undefined> {
  const { status, text } = await send(upstream, 'POST', 'login', { body, holder });
  if (status === 401) return undefined;
  const login = v.object({ AccessorID: v.string(), SecretID: v.string(), CreateIndex: v.number() });
  const { AccessorID: id = '', SecretID: secret = '', CreateIndex: consulIndex = 0 } = jsonAs(login, text) ?? {};
  if (status === 200 && isUuid(id) && isUuid(secret) && consulIndex > 0) return { id, secret, consulIndex };
  throw refusal(upstream, status, status === 200 ? 'the answer has no token' : text);
}

/** Also resolves if Consul does not know the token. Rejects with a Refusal. */
export async function logOutOfConsul(upstream: ConsulUpstream, secret: string): Promise<void> {
  const { status, text } = await send(upstream, 'POST', 'logout', { secret });
  if (![200, 401, 403].includes(status)) throw refusal(upstream, status, text);
}

/** With the secret of the client that deletes it. Rejects with a Refusal. */
export async function deleteInConsul(upstream: ConsulUpstream, id: string, secret: string | undefined): Promise<void> {
  const { status, text } = await send(upstream, 'DELETE', `token/${id}`, { secret });
  if (![200, 401, 404].includes(status)) throw refusal(upstream, status, text);
}

async function send(
  upstream: ConsulUpstream,
  method: 'POST' | 'DELETE',
  route: string,
  {
    body,
    holder = ['logouts'],
    secret,
  }: { readonly body?: unknown; readonly holder?: Holder; readonly secret?: string | undefined },
): Promise<{ readonly status: number; readonly text: string }> {
  const answer = await upstream.send({
    method,
    target: `/v1/acl/${route}`,
    headers: headersForConsul({}, secret),
    body: Buffer.from(JSON.stringify(body) ?? ''),
    kind: 'other',
    holder,
    signal: new AbortController().signal,
  });
  return { status: answer.status, text: await answer.text(answerBytesMax).catch(() => '') };
}

function refusal({ url }: ConsulUpstream, status: number, text: string): Refusal {
  const reason = `${text.slice(0, messageCharsMax).trim()} (from the Consul at ${url.origin}, which has this host's keys)`;
  return new Refusal(status === 403 ? 403 : 500, reason);
}
