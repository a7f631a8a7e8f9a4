import { createPrivateKey, X509Certificate } from 'node:crypto';
import test from 'ava';
import { endsSoon, validities } from '../../../common/tls/validity.ts';
import { type IssuedCertificate, issueCertificate } from '../../../common/x509/issue-certificate.ts';

const dayMs = 86_400_000;

function issue(commonName: string, days: number, by?: IssuedCertificate): IssuedCertificate {
  const issuer = by && { certificate: new X509Certificate(by.certificate), key: createPrivateKey(by.key) };
  return issueCertificate({ commonName, names: [], usages: [], fromMs: 0, toMs: days * dayMs }, issuer);
}

test('a certificate ends soon when less than 14 days and less than a fifth of its life are left', (t) => {
  const isSoon = (lifeMs: number, leftMs: number): boolean => endsSoon({ startMs: 0, endMs: lifeMs }, lifeMs - leftMs);
  t.deepEqual([isSoon(365 * dayMs, 13 * dayMs), isSoon(365 * dayMs, 15 * dayMs)], [true, false]);
  t.deepEqual([isSoon(60_000, 11_000), isSoon(60_000, 16_000), isSoon(60_000, -1)], [true, false, true]);
});

test('a chain ends with its first certificate to end, and of several CAs its own counts', (t) => {
  const [old, successor] = [issue('CA', 10), issue('CA', 1000)];
  const middle = issue('middle', 50, successor);
  const leaf = issue('leaf', 90, middle);
  const ends = (chain: readonly IssuedCertificate[], trusted: readonly IssuedCertificate[]) => {
    const [cert, ca] = [chain, trusted].map((list) => list.map(({ certificate }) => certificate).join(''));
    return Object.values(validities({ cert: cert!, ca: ca! })).map((validity) => validity && validity.endMs / dayMs);
  };
  t.deepEqual(ends([leaf, middle], [old, successor]), [50, 1000]);
  t.deepEqual(ends([leaf], [successor, middle]), [90, 50]);
  t.deepEqual(ends([issue('leaf', 5, old)], [old, successor]), [5, 10]);
  t.deepEqual(ends([], [successor, old]), [undefined, 1000]);
});
