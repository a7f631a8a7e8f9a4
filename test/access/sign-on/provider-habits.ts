// What the usual providers do where the specifications leave a choice, or in spite of them, and a stand-in that does it.

import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { nextEvent } from '../../harness/next-event.ts';
import type { Scope } from '../../harness/rollcall.ts';

export type Answer = readonly [status: number, error?: string, description?: string];
type Method = 'basic' | 'post';

export interface Habits {
  readonly id: string;
  /** Empty for a public client. */
  readonly secret: string;
  /** The methods in its discovery document, if that lists any, and those that it accepts of this client. */
  readonly lists: readonly Method[] | undefined;
  readonly accepts: readonly Method[];
  readonly decodesBasic: boolean;
  /** Every error has `WWW-Authenticate`. */
  readonly challenges: boolean;
  /** It refuses a made-up code before it looks at the client. */
  readonly readsCodeFirst: boolean;
  readonly wrongMethod: Answer;
  readonly wrongSecret: Answer;
  readonly wrongCode: Answer;
  /** Undefined if it compares the redirect URI only with that of the code. */
  readonly unknownRedirectUri?: Answer;
  /** `listed`: it is in the discovery document, but not for this client. `needed`: no groups come without it. */
  readonly groupsScope: 'unknown' | 'listed' | 'needed';
  readonly groupsClaim: string;
  readonly groupsAt: 'token' | 'userinfo';
  readonly hasKey: boolean;
}

export const conforming: Habits = {
  id: 'rollcall',
  secret: 'a-Secret_with+odd/chars= ä:%41',
  lists: ['basic', 'post'],
  accepts: ['basic', 'post'],
  decodesBasic: true,
  challenges: false,
  readsCodeFirst: false,
  wrongMethod: [401, 'invalid_client', 'another method'],
  wrongSecret: [401, 'invalid_client'],
  wrongCode: [400, 'invalid_grant'],
  groupsScope: 'unknown',
  groupsClaim: 'groups',
  groupsAt: 'token',
  hasKey: true,
};

const uuid = '1f0c77aa-0000-4000-8000-00000000beef';

/** Each row has what differs from a conforming provider. Where a source leaves a doubt, the row has the harder case. */
export const providers = {
  // Doorkeeper's client_secret_basic.rb and error_response.rb; GitLab's doorkeeper_openid_connect.rb.
  GitLab: { secret: 'gloas-0123abcd', decodesBasic: false, challenges: true, groupsAt: 'userinfo' },
  // Gitea 1.25.5: routers/web/auth/oauth2_provider.go, and the template oidc_wellknown.
  Gitea: {
    id: uuid,
    secret: 'gto_abcd0123',
    lists: undefined,
    decodesBasic: false,
    wrongSecret: [400, 'unauthorized_client', 'invalid client secret'],
    wrongCode: [400, 'unauthorized_client', 'client is not authorized'],
    unknownRedirectUri: [400, 'unauthorized_client', 'unexpected redirect URI'],
    groupsScope: 'needed',
  },
  // panva/oauth4webapi#165, googleworkspace/go-samples#85, and the claims in Google's guide to OpenID Connect.
  Google: {
    id: '1234-abc.apps.example.com',
    secret: 'prefix-a1B2_c3D4',
    decodesBasic: false,
    readsCodeFirst: true,
    wrongCode: [400, 'invalid_grant', 'Malformed auth code.'],
    groupsClaim: 'hd',
  },
  // authentik's providers/oauth2/views/token.py.
  authentik: { wrongSecret: [400, 'invalid_client'], unknownRedirectUri: [400, 'invalid_client'] },
  // Keycloak 26.7.3 as in keycloak.long.test.ts, in a realm where another client has the scope `groups`.
  Keycloak: {
    wrongSecret: [401, 'unauthorized_client', 'Invalid client or Invalid client credentials'],
    groupsScope: 'listed',
  },
  // Dex 2.46.1: server/grants/grants.go and authcode.go.
  Dex: { wrongSecret: [401, 'invalid_client', 'Invalid client credentials.'], groupsScope: 'needed' },
  // Okta's articles on invalid_client, on the groups claim, and on thin ID tokens. An app has one method.
  Okta: {
    accepts: ['basic'],
    wrongSecret: [401, 'invalid_client', 'The client secret supplied for a confidential client is invalid.'],
    groupsScope: 'needed',
    groupsAt: 'userinfo',
  },
  // A recorded discovery document, and the errors in Azure-Samples/ms-identity-dotnet-webapi-azurefunctions#3
  // and ahaenggli/AzureAD-LDAP-wrapper#45.
  Entra: {
    id: uuid,
    secret: 'abc8Q~d.e-f_g',
    readsCodeFirst: true,
    wrongSecret: [401, 'invalid_client', 'AADSTS7000215: Invalid client secret provided.'],
    wrongCode: [400, 'invalid_grant', 'AADSTS9002313: Invalid request. Request is malformed or invalid.'],
    groupsClaim: 'roles',
  },
} satisfies Record<string, Partial<Habits>>;

export const registeredUri = 'https://rollcall.example/ui/';
const { privateKey, publicKey } = await generateKeyPair('ES256');
const keys = [await exportJWK(publicKey)];

/** Signs everybody in at once, as a person of the group `team`. `shown` has the method of each request for a token. */
export async function standIn(t: Scope, habits: Habits): Promise<{ issuer: string; shown: Method[] }> {
  const [codes, shown] = [new Map<string, URLSearchParams>(), [] as Method[]];
  const scopes = ['openid', 'email', 'profile'];
  const allowed = habits.groupsScope === 'needed' ? [...scopes, 'groups'] : scopes;
  const groupsFor = (scope: string, at: Habits['groupsAt']) =>
    at === habits.groupsAt && (habits.groupsScope !== 'needed' || scope.includes('groups'))
      ? { [habits.groupsClaim]: ['team'] }
      : {};
  const discovery = () => ({
    issuer,
    authorization_endpoint: `${issuer}/auth`,
    token_endpoint: `${issuer}/token`,
    userinfo_endpoint: `${issuer}/me`,
    jwks_uri: `${issuer}/keys`,
    id_token_signing_alg_values_supported: [habits.hasKey ? 'ES256' : 'HS256'],
    token_endpoint_auth_methods_supported: habits.lists?.map((method) => `client_secret_${method}`),
    scopes_supported: habits.groupsScope === 'unknown' ? scopes : [...scopes, 'groups'],
  });
  const authorize = (query: URLSearchParams): string => {
    const code = randomUUID();
    const isAllowed = query
      .get('scope')!
      .split(' ')
      .every((scope) => allowed.includes(scope));
    const error = isAllowed ? query.has('prompt') && 'login_required' : 'invalid_scope';
    if (!error) codes.set(code, query);
    return `${query.get('redirect_uri')}?${error ? `error=${error}` : `code=${code}`}&state=${query.get('state')}`;
  };
  const redeem = async (form: URLSearchParams, authorization: string | undefined): Promise<Answer | object> => {
    const decode = (part: string) => (habits.decodesBasic ? decodeURIComponent(part.replaceAll('+', ' ')) : part);
    const basic = authorization && atob(authorization.slice(6)).split(':').map(decode);
    const [id, secret] = basic || [form.get('client_id'), form.get('client_secret') ?? ''];
    const [method, asked] = [basic ? 'basic' : 'post', codes.get(form.get('code')!)] as const;
    shown.push(method);
    if (basic && form.has('client_secret')) return [400, 'invalid_request'];
    if (habits.readsCodeFirst && asked === undefined) return habits.wrongCode;
    if (!habits.accepts.includes(method)) return habits.wrongMethod;
    if (id !== habits.id) return [401, 'invalid_client'];
    if (secret !== habits.secret) return habits.wrongSecret;
    if (habits.unknownRedirectUri && form.get('redirect_uri') !== registeredUri) return habits.unknownRedirectUri;
    if (!codes.delete(form.get('code')!)) return habits.wrongCode;
    const scope = asked!.get('scope')!;
    const claims = { iss: issuer, aud: id, sub: '1', nonce: asked!.get('nonce'), ...groupsFor(scope, 'token') };
    const token = new SignJWT(claims).setProtectedHeader({ alg: 'ES256' }).setIssuedAt().setExpirationTime('5m');
    return { token_type: 'Bearer', access_token: btoa(scope), id_token: await token.sign(privateKey) };
  };
  const server = createServer(async (request, response) => {
    const [{ pathname, searchParams }, { authorization }] = [new URL(request.url!, issuer), request.headers];
    const json = (body: object, status = 200, headers = {}) =>
      response.writeHead(status, { 'content-type': 'application/json', ...headers }).end(JSON.stringify(body));
    if (pathname === '/keys') return json(habits.hasKey ? { keys } : {});
    if (pathname === '/me') return json({ sub: '1', ...groupsFor(atob(authorization!.slice(7)), 'userinfo') });
    if (pathname === '/auth') return response.writeHead(302, { location: authorize(searchParams) }).end();
    if (pathname !== '/token') return json(discovery());
    const answer = await redeem(new URLSearchParams(await text(request)), authorization);
    if (!Array.isArray(answer)) return json(answer);
    const [status, error, error_description] = answer;
    return json(
      { error, error_description },
      status,
      habits.challenges ? { 'www-authenticate': 'Bearer realm="a"' } : {},
    );
  });
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  const issuer: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { issuer, shown };
}
