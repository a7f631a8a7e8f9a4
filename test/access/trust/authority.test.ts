// Which CAs a machine takes from a stranger, and which CAs of an operator a cluster can use.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import test from 'ava';
import {
  digestOf,
  digestsIn,
  firstAuthority,
  hasLimits,
  keyPem,
  lineageIn,
  newGeneration,
  provedBy,
  signerOf,
  unlimited,
} from '../../../access/trust/authority.ts';
import { always, issueCertificate } from '../../../common/x509/issue-certificate.ts';
import { withLimits } from '../../harness/limited-authority.ts';

const issuerOf = ({ certificate, key }) => ({
  certificate: new X509Certificate(certificate),
  key: createPrivateKey(key),
});
const first = newGeneration('first');
const second = newGeneration('second', issuerOf(first));
const third = newGeneration('third', issuerOf(second));
const stranger = newGeneration('stranger');
const proved = (known, claimed) => digestsIn(provedBy(known.map(digestOf), claimed).join(''));

test('signatures lead from a known CA to the newer ones, whatever their dates are', (t) => {
  const expired = { ...second, cross: withLimits(second.cross!, first.key, { fromMs: 0, toMs: 1_000, pathLength: 0 }) };
  t.deepEqual(proved([first], [third, expired, first]), [first, second, third].map(digestOf));
  t.deepEqual(proved([second], [third, second, first]), [second, third].map(digestOf));
  t.deepEqual(proved([stranger], [third, second, first]), []);
});

test('a stranger cannot slip its own CA in', (t) => {
  const key = createPrivateKey(stranger.key);
  const asHost = issueCertificate(
    { commonName: 'host', names: [], usages: ['client'], ...always, key },
    issuerOf(first),
  );
  for (const claimed of [
    [stranger, first],
    [{ ...stranger, cross: second.cross }, first],
    [{ ...stranger, cross: stranger.certificate }, first],
    [{ ...stranger, cross: asHost.certificate }, first],
    [{ certificate: first.certificate + stranger.certificate }],
  ]) {
    t.deepEqual(proved([first], claimed), [digestOf(first)]);
  }
});

test('a CA with limits is signed again without them, and keeps its name and key', (t) => {
  const limited = { certificate: withLimits(first.certificate, first.key, { fromMs: 0, toMs: 1_000, pathLength: 0 }) };
  const [again] = unlimited(firstAuthority([limited], 0), { [digestOf(first)]: first.key }).lineage;
  t.deepEqual([limited, again!].map(hasLimits), [true, false]);
  const [root, cross] = [again!.certificate, second.cross!].map((pem) => new X509Certificate(pem));
  t.true(cross!.checkIssued(root!) && cross!.verify(root!.publicKey) && root!.verify(root!.publicKey));
});

test('the file with the key of a CA has its lineage', (t) => {
  const [authority, keys] = [firstAuthority([third, second, first], 0), { [digestOf(third)]: third.key }];
  const text = keyPem(authority, keys, signerOf(authority, keys)!);
  t.deepEqual(lineageIn(text), authority.lineage);
  t.true(new X509Certificate(third.certificate).checkPrivateKey(createPrivateKey(text)));
});
