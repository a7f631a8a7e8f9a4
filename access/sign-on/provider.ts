// Adapter: the authorization code flow of OpenID Connect with PKCE, by openid-client. The library is loaded at the first use.

import { hash } from 'node:crypto';
import type { Configuration, CustomFetch } from 'openid-client';
import { sendRequest } from '../../common/http/send-request.ts';
import { printableLine } from '../../common/printable-text.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { pemTls, publicTls } from '../../common/tls/client-tls.ts';
import type { SignOnRecord } from '../../registry/records/access/sign-in-records.ts';
import type { Claims } from '../login/check-claims.ts';
import { groupsIn } from './claims.ts';

type Library = typeof import('openid-client');

const requestMs = 10_000;
const answerBytesMax = 1024 * 1024;
const reasonCharsMax = 400;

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
  /** Tries what can be tried without a person. */
  check(): Promise<void>;
}

export type OpenProvider = typeof openProvider;

export function openProvider(settings: SignOnRecord, clock: Clock): Provider {
  const using = async <T>(work: (library: Library, config: Configuration) => Promise<T>): Promise<T> => {
    const library = await import('openid-client');
    try {
      return await work(library, await discover(library, settings, fetcher(settings, clock)));
    } catch (error) {
      throw new Error(printableLine(reasonOf(error)).slice(0, reasonCharsMax));
    }
  };
  return {
    begin: ({ redirectUri, verifier }) =>
      using(async (library, config) => {
        // Some providers refuse a scope that they do not know.
        const hasGroups = config.serverMetadata().scopes_supported?.includes('groups');
        const scopes =
          settings.scopes.length > 0 ? settings.scopes : ['email', 'profile', ...(hasGroups ? ['groups'] : [])];
        return library.buildAuthorizationUrl(config, {
          redirect_uri: redirectUri,
          scope: [...new Set(['openid', ...scopes])].join(' '),
          state: derived('state', verifier),
          nonce: derived('nonce', verifier),
          code_challenge: await library.calculatePKCECodeChallenge(verifier),
          code_challenge_method: 'S256',
        }).href;
      }),
    finish: ({ redirectUri, verifier }, query) =>
      using(async (library, config) => {
        const tokens = await library.authorizationCodeGrant(
          config,
          Object.assign(new URL(redirectUri), { search: query }),
          {
            pkceCodeVerifier: verifier,
            expectedState: derived('state', verifier),
            expectedNonce: derived('nonce', verifier),
            idTokenExpected: true,
          },
        );
        const claims = tokens.claims()!;
        if ((claims.azp ?? settings.clientId) !== settings.clientId) throw new Error('its "azp" names another client');
        const hasGroups = groupsIn(claims, settings.groupsClaim) !== undefined;
        if ((hasGroups && claims.email) || !config.serverMetadata().userinfo_endpoint) return claims;
        const more = library.fetchUserInfo(config, tokens.access_token, claims.sub);
        // A better name is not worth a failure.
        return { ...(await (hasGroups ? more.catch(() => ({})) : more)), ...claims };
      }),
    check: () => using((library, config) => check(library, config, settings)),
  };
}

const derived = (what: 'nonce' | 'state', verifier: string): string =>
  hash('sha256', `${what} ${verifier}`, 'base64url');

async function discover(library: Library, settings: SignOnRecord, fetch: CustomFetch): Promise<Configuration> {
  const { clientId, clientSecret } = settings;
  const issuer = new URL(settings.issuer);
  const authenticate: ReturnType<Library['None']> = (server, ...rest) => {
    const isBasic = server.token_endpoint_auth_methods_supported?.includes('client_secret_basic') ?? true;
    const withSecret = isBasic ? library.ClientSecretBasic : library.ClientSecretPost;
    return (clientSecret === '' ? library.None() : withSecret(clientSecret))(server, ...rest);
  };
  // The record allows plain HTTP only on loopback.
  const execute = [
    library.enableNonRepudiationChecks,
    ...(issuer.protocol === 'http:' ? [library.allowInsecureRequests] : []),
  ];
  const config = await library.discovery(issuer, clientId, undefined, authenticate, {
    [library.customFetch]: fetch,
    execute,
  });
  // The library makes exceptions, with which the shared issuers of Microsoft would admit every tenant.
  const claimed = config.serverMetadata().issuer;
  if (claimed !== settings.issuer) throw new Error(`it calls itself ${claimed}`);
  return config;
}

async function check(library: Library, config: Configuration, { urls }: SignOnRecord): Promise<void> {
  const server = config.serverMetadata();
  if (server.response_types_supported?.includes('code') === false)
    throw new Error('it lacks the authorization code flow');
  if (server.code_challenge_methods_supported?.includes('S256') === false) throw new Error('it lacks PKCE with S256');
  library.buildAuthorizationUrl(config, {});
  const request = { method: 'GET', headers: {}, body: undefined, redirect: 'manual' } as const;
  const keys = server.jwks_uri === undefined ? undefined : await config[library.customFetch]!(server.jwks_uri, request);
  if (keys?.ok !== true) throw new Error('it does not provide the keys with which it signs');
  // A provider verifies the client before it finds that the code is wrong.
  const code = library.randomPKCECodeVerifier();
  await library
    .genericGrantRequest(config, 'authorization_code', { code, code_verifier: code, redirect_uri: urls[0]! })
    .catch((error: { error?: string; status?: number }) => {
      if (error.status === 401 || error.error === 'invalid_client' || error.error === 'unauthorized_client')
        throw new Error('it does not accept this client id and secret');
      if (!(error instanceof library.ResponseBodyError)) throw error;
    });
}

function fetcher({ ca }: SignOnRecord, clock: Clock): CustomFetch {
  const tls = ca === '' ? publicTls : pemTls({ ca });
  return async (url, { body, headers, method }) => {
    const request = { url: new URL(url), method, headers, body: body?.toString() };
    const response = await sendRequest({ ...request, tls, clock, timeoutMs: requestMs });
    const fields = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
    const text = await response.text(answerBytesMax);
    return new Response(text || null, { status: response.status, headers: Object.fromEntries(fields) });
  };
}

/** The library's own messages are general, and their causes say what is wrong. None of them quotes a token. */
function reasonOf(error: unknown): string {
  const { cause, error: code, error_description: text, message, status } = error as Readonly<Record<string, unknown>>;
  if (typeof code === 'string') return `it says ${code}${typeof text === 'string' ? ` (${text})` : ''}`;
  if (cause instanceof Error) return reasonOf(cause);
  if (cause instanceof Response) return `${message} (status ${cause.status})`;
  const issuer = (cause as { body?: { issuer?: unknown } } | undefined)?.body?.issuer;
  return issuer ? `it calls itself ${issuer}` : `${message}${status === undefined ? '' : ` (status ${status})`}`;
}
