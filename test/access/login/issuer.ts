// An issuer of JWTs: its keys, its signatures, and its JWKS on loopback.

import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CompactSign } from 'jose';
import type { Scope } from '../../harness/rollcall.ts';

export interface SigningKey {
  readonly alg: string;
  readonly kid: string;
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

export const rsaKey = (kid = 'rsa'): SigningKey => ({
  alg: 'RS256',
  kid,
  ...generateKeyPairSync('rsa', { modulusLength: 2048 }),
});
export const ecKey = (kid = 'ec'): SigningKey => ({
  alg: 'ES256',
  kid,
  ...generateKeyPairSync('ec', { namedCurve: 'P-256' }),
});
export const pemOf = ({ publicKey }: SigningKey) => String(publicKey.export({ type: 'spki', format: 'pem' }));
export const nowSeconds = () => Math.floor(Date.now() / 1000);
/** `${value.NAME}` */
export const variable = (name: string) => `\${value.${name}}`;

export function sign({ alg, kid, privateKey }: SigningKey, claims: unknown, header: object = {}): Promise<string> {
  return new CompactSign(Buffer.from(JSON.stringify(claims)))
    .setProtectedHeader({ alg, kid, ...header })
    .sign(privateKey);
}

export async function startIssuer(t: Scope, ...keys: SigningKey[]) {
  const issuer = { keys, url: '', fetches: 0, instead: undefined as RequestListener | undefined };
  const server = createServer((request, response) => {
    if (request.url === '/keys') issuer.fetches++;
    if (issuer.instead !== undefined && request.url !== '/moved') return issuer.instead(request, response);
    const jwks = { keys: issuer.keys.map(({ kid, publicKey }) => ({ ...publicKey.export({ format: 'jwk' }), kid })) };
    const discovery = { issuer: issuer.url, jwks_uri: `${issuer.url}/keys` };
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify(request.url?.startsWith('/.well-known') ? discovery : jwks));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  issuer.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return issuer;
}
