// Adapter: the authorization code flow of OpenID Connect with PKCE, by openid-client. The library is loaded at the first use.

import { hash } from 'node:crypto';
import type { ClientAuth, Configuration, CustomFetch } from 'openid-client';
import { sendOutside } from '../../common/http/http-proxy.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import { pemTls, publicTls } from '../../common/tls/client-tls.ts';
import type { SignOnRecord } from '../../registry/records/access/sign-in-records.ts';
import type { Claims } from '../login/check-claims.ts';
import { groupsIn } from './claims.ts';
import { blameOf, doubtIn, reasonOf, refusalOf } from './refusal.ts';

type Library = typeof import('openid-client');
/** How the client prefers to show its secret. */
type Way = 'basic' | 'post';

const requestMs = 10_000;
const answerBytesMax = 1024 * 1024;
const plainGet = { method: 'GET', headers: {}, body: undefined, redirect: 'manual' } as const;

/** One sign-in. Whoever knows the verifier has begun it. */
export interface Attempt {
  readonly verifier: string;
  readonly redirectUri: string;
}

/** All methods reject with an error whose message people may see. */
export interface Provider {
  /** Where the browser goes. */
  begin(attempt: Attempt): Promise<string>;
  /** `query` is what the provider has added to the redirect URI. Resolves with verified claims. */
  finish(attempt: Attempt, query: string): Promise<Claims & { readonly sub: string }>;
  /** Tries what can be tried without a person. Resolves with the provider's answer if that proves nothing. */
  check(): Promise<string | undefined>;
}

export type OpenProvider = typeof openProvider;

export function openProvider(settings: SignOnRecord, clock: Clock): Provider {
  const using = async <T>(work: (library: Library, config: Configuration) => Promise<T>): Promise<T> => {
    const library = await import('openid-client');
    const by = async (way: Way): Promise<T> => work(library, await discover(library, settings, way, clock));
    const suggestsOtherWay = (error: unknown): boolean => blameOf(error) === 'client' || blameOf(error) === 'request';
    try {
      // No document says which way a client was registered with. A refused client has not used up its code.
      return await by('basic').catch((first: unknown) => {
        if (!suggestsOtherWay(first) || settings.clientSecret === '') throw first;
        return by('post').catch((second: unknown) => Promise.reject(suggestsOtherWay(second) ? first : second));
      });
    } catch (error) {
      throw new Error(reasonOf(error), { cause: (error as Error).cause });
    }
  };
  return {
    begin: ({ redirectUri, verifier }) =>
      using(async (library, config) => {
        const url = library.buildAuthorizationUrl(config, {
          redirect_uri: redirectUri,
          state: derived('state', verifier),
          nonce: derived('nonce', verifier),
          code_challenge: await library.calculatePKCECodeChallenge(verifier),
          code_challenge_method: 'S256',
        });
        const asking = (scopes: readonly string[]): string =>
          `${url}&${new URLSearchParams({ scope: [...new Set(['openid', ...scopes])].join(' ') })}`;
        if (settings.scopes.length > 0) return asking(settings.scopes);
        const [plain, withGroups] = [asking(['email', 'profile']), asking(['email', 'profile', 'groups'])];
        if (!config.serverMetadata().scopes_supported?.includes('groups')) return plain;
        // Keycloak also lists the scopes of other clients, and refuses them. It says so without a person.
        const trial = await fetcher(settings, clock)(`${withGroups}&prompt=none`, plainGet).catch(() => undefined);
        return trial?.headers.get('location')?.includes('error=invalid_scope') ? plain : withGroups;
      }),
    finish: ({ redirectUri, verifier }, query) =>
      using(async (library, config) => {
        const callback = Object.assign(new URL(redirectUri), { search: query });
        const tokens = await library.authorizationCodeGrant(config, callback, {
          pkceCodeVerifier: verifier,
          expectedState: derived('state', verifier),
          expectedNonce: derived('nonce', verifier),
          idTokenExpected: true,
        });
        const claims = tokens.claims()!;
        if ((claims.azp ?? settings.clientId) !== settings.clientId) throw new Error('its "azp" names another client');
        const hasGroups = groupsIn(claims, settings.groupsClaim) !== undefined;
        if ((hasGroups && claims.email) || !config.serverMetadata().userinfo_endpoint) return claims;
        const more = library.fetchUserInfo(config, tokens.access_token, claims.sub);
        // A better name is not worth a failure.
        return { ...(await (hasGroups ? more.catch(() => ({})) : more)), ...claims };
      }),
    check: () => using((library, config) => check(library, config, settings)).catch(doubtIn),
  };
}

const derived = (what: 'nonce' | 'state', verifier: string): string =>
  hash('sha256', `${what} ${verifier}`, 'base64url');

async function discover(library: Library, settings: SignOnRecord, way: Way, clock: Clock): Promise<Configuration> {
  const { clientId, clientSecret } = settings;
  const issuer = new URL(settings.issuer);
  const authenticate: ClientAuth = (server, client, body, headers) => {
    if (clientSecret === '') return library.None()(server, client, body, headers);
    const isOffered = server.token_endpoint_auth_methods_supported?.includes(`client_secret_${way}`) ?? true;
    if (way === 'post' ? isOffered : !isOffered)
      return library.ClientSecretPost(clientSecret)(server, client, body, headers);
    // The library would also encode "-", "." and "_", which GitLab, Gitea and Google do not decode.
    headers.set('authorization', `Basic ${btoa([clientId, clientSecret].map(encodeURIComponent).join(':'))}`);
  };
  // The record allows plain HTTP only on loopback.
  const execute = [
    library.enableNonRepudiationChecks,
    ...(issuer.protocol === 'http:' ? [library.allowInsecureRequests] : []),
  ];
  const config = await library.discovery(issuer, clientId, undefined, authenticate, {
    [library.customFetch]: fetcher(settings, clock),
    execute,
  });
  // The library makes exceptions, with which the shared issuers of Microsoft would admit every tenant.
  const claimed = config.serverMetadata().issuer;
  if (claimed !== settings.issuer) throw new Error(`it calls itself ${claimed}`);
  return config;
}

async function check(library: Library, config: Configuration, { urls }: SignOnRecord): Promise<undefined> {
  const server = config.serverMetadata();
  if (server.response_types_supported?.includes('code') === false)
    throw new Error('it lacks the authorization code flow');
  if (server.code_challenge_methods_supported?.includes('S256') === false) throw new Error('it lacks PKCE with S256');
  library.buildAuthorizationUrl(config, {});
  if (server.id_token_signing_alg_values_supported?.every((name) => /^(HS|none)/.test(name)))
    throw new Error('it does not sign ID tokens with a key pair, so give it a signing key');
  const keys = server.jwks_uri ? await (await config[library.customFetch]!(server.jwks_uri, plainGet)).text() : '';
  if (!Array.isArray(objectIn(keys)?.keys)) throw new Error('it does not provide the keys with which it signs');
  const code = library.randomPKCECodeVerifier();
  const parameters = { code, code_verifier: code, redirect_uri: urls[0]! };
  await library.genericGrantRequest(config, 'authorization_code', parameters);
}

function fetcher({ ca }: SignOnRecord, clock: Clock): CustomFetch {
  const tls = ca === '' ? publicTls : pemTls({ ca });
  return async (url, { body, headers, method }) => {
    const request = { url: new URL(url), method, headers, body: body?.toString() };
    const response = await sendOutside({ ...request, tls, clock, timeoutMs: requestMs });
    const fields = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
    const text = await response.text(answerBytesMax);
    // The library would not read the body of an error that has a challenge, as all of GitLab's do.
    if (response.status >= 400) throw refusalOf(request, response.status, text);
    return new Response(text || null, { status: response.status, headers: Object.fromEntries(fields) });
  };
}
