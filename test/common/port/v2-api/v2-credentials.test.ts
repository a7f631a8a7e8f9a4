import type { IncomingMessage } from 'node:http';
import test from 'ava';
import { V2Credentials } from '../../../../common/port/v2-api/v2-credentials.ts';
import { apiError } from '../../../../common/wire/api/errors.ts';
import { type AuthenticateRequest, AuthenticateResponse } from '../../../../common/wire/api/generated/messages.ts';

const socket = { remoteAddress: '10.0.0.7', remotePort: 4711 };
const requestWith = (headers: Record<string, string>): IncomingMessage =>
  ({ headers, socket }) as unknown as IncomingMessage;
const basic = (text: string): IncomingMessage =>
  requestWith({ authorization: `Basic ${Buffer.from(text).toString('base64')}` });

/** Knows alice, whose tokens are `token 1`, `token 2`, …; only the newest is valid. */
function cluster() {
  let issued = 0;
  const state = { isEnabled: true };
  const credentials = new V2Credentials({
    authenticate: ({ name, password }: AuthenticateRequest) => {
      if (!state.isEnabled) throw apiError('authNotEnabled');
      if (name !== 'alice' || password !== 'a:b') throw apiError('authFailed');
      return AuthenticateResponse.create({ token: `token ${++issued}` });
    },
  });
  const tokenOf = (request: IncomingMessage): Promise<string | undefined> =>
    credentials.as(request, async ({ metadata }) => {
      const token = metadata.get('token');
      if (token?.startsWith('token') && token !== `token ${issued}`) throw apiError('invalidAuthToken');
      return token;
    });
  return { tokenOf, state, endTokens: () => issued++ };
}

test('a name and password are exchanged for a token once, and again when it has ended', async (t) => {
  const { tokenOf, endTokens } = cluster();
  t.is(await tokenOf(basic('alice:a:b')), 'token 1');
  t.is(await tokenOf(basic('alice:a:b')), 'token 1');
  endTokens();
  t.is(await tokenOf(basic('alice:a:b')), 'token 3');
});

test('wrong credentials are refused, also while a token of the right ones is kept', async (t) => {
  const { tokenOf } = cluster();
  await tokenOf(basic('alice:a:b'));
  for (const text of ['alice:wrong', 'alice', 'bob:a:b', ':', '']) {
    await t.throwsAsync(tokenOf(basic(text)), { message: /authentication failed/ }, text);
  }
});

test('without Basic credentials, the request keeps its token; without authentication, none is needed', async (t) => {
  const { tokenOf, state } = cluster();
  t.is(await tokenOf(requestWith({ authorization: 'Bearer own' })), 'own');
  t.is(await tokenOf(requestWith({})), undefined);
  state.isEnabled = false;
  t.is(await tokenOf(basic('alice:a:b')), undefined);
});
