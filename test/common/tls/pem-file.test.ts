import { generateKeyPairSync } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import test from 'ava';
import { certificatesOf, keyOf } from '../../../common/tls/pem-file.ts';

const setting = { flag: '--file', path: 'a.pem' };

test('a bundle that is cut in its last certificate is refused', (t) => {
  const bundle = rootCertificates.slice(0, 2).join('\n');
  t.is(certificatesOf(Buffer.from(bundle), setting), `${bundle}\n`);
  t.throws(() => certificatesOf(Buffer.from(bundle.slice(0, -100)), setting), { message: /a\.pem: .*cut short/ });
});

test('an indented key is refused with its cause', (t) => {
  const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
  t.is(keyOf(Buffer.from(key), setting), key);
  t.throws(() => keyOf(Buffer.from(key.replace(/^/gm, '  ')), setting), { message: /a\.pem: .*indentation/ });
});
