// The check and the sign-in, at a stand-in for each of the usual providers.

import test, { type ExecutionContext } from 'ava';
import { groupsIn } from '../../../access/sign-on/claims.ts';
import { openProvider } from '../../../access/sign-on/provider.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import type { SignOnRecord } from '../../../registry/records/access/sign-in-records.ts';
import { conforming, type Habits, providers, registeredUri, standIn } from './provider-habits.ts';

async function clientOf(t: ExecutionContext, differences: Partial<Habits>, settings: Partial<SignOnRecord> = {}) {
  t.timeout(60_000);
  const habits = { ...conforming, ...differences };
  const { issuer, shown } = await standIn(t, habits);
  const { groupsClaim, id: clientId, secret: clientSecret } = habits;
  const record = { issuer, clientId, clientSecret, groupsClaim, ca: '', urls: [registeredUri], scopes: [] };
  const provider = openProvider({ ...record, ...settings }, realClock);
  const signIn = async () => {
    const attempt = { redirectUri: registeredUri, verifier: 'v'.repeat(43) };
    const { headers } = await fetch(await provider.begin(attempt), { redirect: 'manual' });
    return groupsIn(await provider.finish(attempt, new URL(headers.get('location')!).search), groupsClaim);
  };
  return { habits, shown, signIn, check: provider.check };
}

const saying = ([, error, description]: Habits['wrongCode']) =>
  `it says ${error}${description === undefined ? '' : ` (${description})`}`;
const refusing = (answer: Habits['wrongCode']) =>
  `it refuses the client's id, secret or redirect URI: ${saying(answer)}`;

for (const [name, differences] of Object.entries<Partial<Habits>>(providers)) {
  test(`${name}: the right secret passes the check, and signs a person in at the first try`, async (t) => {
    const { check, habits, shown, signIn } = await clientOf(t, differences);
    t.is(await check(), habits.wrongCode[1] === 'invalid_grant' ? undefined : saying(habits.wrongCode));
    t.deepEqual(await signIn(), ['team']);
    t.deepEqual(shown, ['basic', 'basic']);
  });

  test(`${name}: a wrong secret is refused in the provider's words`, async (t) => {
    const { check, habits, signIn } = await clientOf(t, differences, { clientSecret: 'wrong' });
    const message = refusing(habits.wrongSecret);
    await t.throwsAsync(signIn(), { message });
    if (!habits.readsCodeFirst) await t.throwsAsync(check(), { message });
  });
}

test('the secret reaches a provider by whichever method it accepts', async (t) => {
  const cases: [Partial<Habits>, string][] = [
    [{ lists: ['basic'], accepts: ['basic'] }, 'basic'],
    [{ lists: undefined, accepts: ['basic'] }, 'basic'],
    [{ lists: ['post'], accepts: ['post'] }, 'post'],
    [{ accepts: ['post'] }, 'basic post'],
    [{ accepts: ['post'], readsCodeFirst: true, challenges: true }, 'basic post'],
    [{ ...providers.Gitea, secret: conforming.secret }, 'basic post'],
    [{ accepts: ['post'], wrongMethod: [400, 'invalid_request'] }, 'basic post'],
    [{ secret: '' }, 'post'],
  ];
  for (const [differences, methods] of cases) {
    const { check, shown, signIn } = await clientOf(t, differences);
    t.deepEqual(await signIn(), ['team']);
    t.is(shown.join(' '), methods, JSON.stringify(differences));
    await t.notThrowsAsync(check());
  }
});

test('a refusal of the second method does not hide a wrong secret', async (t) => {
  const habits = { accepts: ['basic'], wrongMethod: [400, 'invalid_request'] } as const;
  const { check } = await clientOf(t, habits, { clientSecret: 'wrong' });
  await t.throwsAsync(check(), { message: refusing(conforming.wrongSecret) });
});

test('an answer that proves nothing is repeated, and refuses nobody', async (t) => {
  const answers = [
    [[500], '/token has status 500'],
    [[400, 'invalid_request', 'a\nb'], 'it says invalid_request (a\\nb)'],
    [[401, 'invalid_grant', 'wrong credentials'], undefined],
  ] as const;
  for (const [wrongCode, doubt] of answers) t.is(await (await clientOf(t, { wrongCode })).check(), doubt);
});

test('an unknown redirect URI is named as a cause', async (t) => {
  const settings = { urls: ['https://other.example/ui/'] };
  await t.throwsAsync((await clientOf(t, providers.authentik, settings)).check(), { message: /redirect URI/ });
  t.regex((await (await clientOf(t, providers.Gitea, settings)).check())!, /unexpected redirect URI/);
});

test('a provider without a signing key is refused', async (t) => {
  const { check } = await clientOf(t, { ...providers.authentik, hasKey: false });
  await t.throwsAsync(check(), { message: /give it a signing key/ });
});

test('scopes that were given are kept, and their refusal names the flag', async (t) => {
  const { signIn } = await clientOf(t, providers.Keycloak, { scopes: ['groups'] });
  await t.throwsAsync(signIn(), { message: /it says invalid_scope.*--scopes/ });
});
