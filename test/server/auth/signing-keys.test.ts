import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { readSigningKeys } from '../../../server/auth/signing-keys.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';

test('an RSA key that is too short to sign with is refused at the start', (t) => {
  const privateKeyFile = join(temporaryDirectory(t), 'key.pem');
  const read = (modulusLength: number) => {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength });
    writeFileSync(privateKeyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }));
    return readSigningKeys({ kind: 'jwt', signMethod: 'RS256', privateKeyFile, publicKeyFile: '', ttlMs: 1000 });
  };
  t.throws(() => read(1024), { message: '--auth-token: RS256 needs a key of at least 2048 bits, not 1024' });
  t.is(read(2048).algorithm, 'RS256');
});
