// Reads the keys of --auth-token=jwt. With a private key, a member issues tokens and checks them;
// with a public key alone, it only checks them.

import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { decodePem, readUserBytes } from '../../common/files/user-file.ts';
import { StartError } from '../../common/runtime/role.ts';
import type { JwtSettings } from './auth-token-setting.ts';
import type { SigningKeys } from './signed-tokens.ts';

/** Names of key types in node:crypto, by the first letters of the method. */
const keyTypes: Readonly<Record<string, string>> = { RS: 'rsa', PS: 'rsa', ES: 'ec', Ed: 'ed25519' };

const curves: Readonly<Record<string, string>> = { ES256: 'prime256v1', ES384: 'secp384r1', ES512: 'secp521r1' };

/** RFC 7518 section 3.3. jose neither signs nor verifies with a shorter key. */
const rsaBitsMin = 2048;

/** Throws a StartError that names the file. */
export function readSigningKeys(settings: JwtSettings): SigningKeys {
  const { signMethod: algorithm, publicKeyFile, privateKeyFile, ttlMs } = settings;
  if (algorithm.startsWith('HS')) {
    if (privateKeyFile === '') throw refusal(`${algorithm} needs a secret: priv-key=FILE`);
    const secret = keyOf(privateKeyFile, (bytes) => createSecretKey(bytes));
    return { algorithm, ttlMs, sign: secret, verify: secret };
  }
  const sign = privateKeyFile === '' ? undefined : keyOf(privateKeyFile, (pem) => createPrivateKey(pem));
  const given = publicKeyFile === '' ? undefined : keyOf(publicKeyFile, (pem) => createPublicKey(pem));
  const verify = sign === undefined ? given : createPublicKey(sign);
  if (verify === undefined) throw refusal(`${algorithm} needs a key: priv-key=FILE, or pub-key=FILE to check only`);
  if (given !== undefined && !given.equals(verify)) throw refusal('pub-key and priv-key are not a pair');
  const type = keyTypes[algorithm.slice(0, 2)];
  if (verify.asymmetricKeyType !== type) {
    throw refusal(`${algorithm} needs a key of type ${type}, not ${verify.asymmetricKeyType}`);
  }
  const bits = verify.asymmetricKeyDetails?.modulusLength ?? rsaBitsMin;
  if (bits < rsaBitsMin) throw refusal(`${algorithm} needs a key of at least ${rsaBitsMin} bits, not ${bits}`);
  const curve = verify.asymmetricKeyDetails?.namedCurve;
  if (curve !== curves[algorithm]) throw refusal(`${algorithm} needs the curve ${curves[algorithm]}, not ${curve}`);
  return { algorithm, ttlMs, sign, verify };
}

function keyOf(path: string, parse: (bytes: Buffer) => KeyObject): KeyObject {
  try {
    return parse(decodePem(readUserBytes(path)));
  } catch (error) {
    throw refusal(`${path}: ${(error as Error).message}`);
  }
}

function refusal(why: string): StartError {
  return new StartError(`--auth-token: ${why}`);
}
