// CAs as OpenSSL makes them for operators, and what its strict verifier says about the certificates that follow.

import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { learned } from '../../../access/identity/core-machine.ts';
import {
  type AuthorityKeys,
  digestOf,
  firstAuthority,
  hasLimits,
  newGeneration,
  signed,
  signerOf,
  trustedPem,
  withSuccessor,
} from '../../../access/trust/authority.ts';
import { always } from '../../../common/x509/issue-certificate.ts';
import type { Authority } from '../../../registry/records/access/join-records.ts';
import { readAuthority } from '../../../server/join/first-secrets.ts';
import { runToEnd } from '../../cli/verb-run.ts';
import { withLimits } from '../../harness/limited-authority.ts';
import { execute, temporaryDirectory } from '../../harness/rollcall.ts';
import { withOpenssl } from '../../harness/tools.ts';

const critical = 'basicConstraints=critical,CA:true';
const noIds = 'subjectKeyIdentifier=none\nauthorityKeyIdentifier=none';
const flawed = [
  critical,
  'basicConstraints=CA:true\nkeyUsage=keyCertSign',
  `${critical}\nkeyUsage=keyCertSign\n${noIds}`,
  `basicConstraints=CA:true,pathlen:0\n${noIds}`,
  `${critical}\nsubjectKeyIdentifier=none\nauthorityKeyIdentifier=issuer:always`,
  `${critical}\nsubjectKeyIdentifier=hash\nauthorityKeyIdentifier=keyid:always,issuer:always`,
];

async function operatorsCa(t: ExecutionContext, extensions: string, ...flags: string[]) {
  const directory = temporaryDirectory(t);
  const path = (name: string): string => join(directory, name);
  writeFileSync(path('ca.cnf'), `[req]\ndistinguished_name=dn\nx509_extensions=ca\n[dn]\n[ca]\n${extensions}\n`);
  await execute('openssl', [
    ...['req', '-x509', '-config', path('ca.cnf'), '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'],
    ...['-subj', '/C=DE/CN=etcd-ca', '-days', '30', '-keyout', path('ca-key.pem'), '-out', path('ca.pem'), ...flags],
  ]);
  /** OpenSSL's verdict on a certificate with its chain. */
  const verdict = async (trusted: string, chain: string, isStrict = true): Promise<string> => {
    writeFileSync(path('trusted.pem'), trusted);
    writeFileSync(path('chain.pem'), chain);
    const files = ['-CAfile', path('trusted.pem'), '-untrusted', path('chain.pem'), path('chain.pem')];
    const strict = isStrict ? ['-x509_strict', '-check_ss_sig', '-auth_level', '2'] : [];
    const { code, stderr } = await execute('openssl', ['verify', '-purpose', 'sslserver', ...strict, ...files]);
    return code === 0 ? 'ok' : stderr;
  };
  return { directory, path, verdict, read: (name: string) => readFileSync(path(name), 'utf8') };
}

function leafOf(authority: Authority, keys: AuthorityKeys): string {
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const subject = { publicKey, commonName: 'c1', names: ['localhost'], usages: ['server'] } as const;
  return signed(subject, signerOf(authority, keys)!, { lifeMs: 86_400_000, nowMs: Date.now() });
}

withOpenssl('a strict verifier accepts what an adopted CA signs, also after a rotation', async (t) => {
  for (const extensions of flawed) {
    const { directory, read, verdict } = await operatorsCa(t, extensions);
    const { authority, keys } = readAuthority(directory, { isNew: true, nowMs: Date.now() });
    const [handedOut, signer] = [trustedPem(authority), signerOf(authority, keys)!];
    t.false(hasLimits(authority.lineage[0]!), 'it would be signed again forever');
    t.is(await verdict(handedOut, leafOf(authority, keys)), 'ok', extensions);
    t.is(await verdict(read('ca.pem'), leafOf(authority, keys), false), 'ok', extensions);
    const next = newGeneration('next', signer);
    const rotated = withSuccessor(authority, signer, next);
    const leaf = leafOf(rotated, { [digestOf(next)]: next.key });
    for (const trusted of [handedOut, trustedPem(rotated)]) t.is(await verdict(trusted, leaf), 'ok', extensions);
  }
});

withOpenssl('a core node repairs a CA that it has adopted earlier, and old certificates stay valid', async (t) => {
  const { read, verdict } = await operatorsCa(t, `${critical}\n${noIds}`);
  const key = read('ca-key.pem');
  const stored = { certificate: withLimits(read('ca.pem'), key, always) };
  const [authority, keys] = [firstAuthority([stored], 0), { [digestOf(stored)]: key }];
  const leaf = leafOf(authority, keys);
  t.regex(await verdict(trustedPem(authority), leaf), /key usage/);
  const state = { kind: 'core', name: 'c1', address: '', authority, keys, others: [], isFounder: true } as const;
  t.is(await verdict(trustedPem(learned(state, {}).authority), leaf), 'ok');
});

withOpenssl('a CA that no signature can repair is not adopted', async (t) => {
  for (const [message, ...flags] of [
    [/explicit curve parameters/, '-pkeyopt', 'ec_param_enc:explicit'],
    [/empty subject/, '-subj', '/'],
  ] as const) {
    const { directory } = await operatorsCa(t, critical, ...flags);
    t.throws(() => readAuthority(directory, { isNew: true, nowMs: Date.now() }), { message });
  }
});

withOpenssl(
  "cert create and cert renew hand out an operator's CA in a form that strict verifiers accept",
  async (t) => {
    const { directory, path, read, verdict } = await operatorsCa(t, critical);
    const original = read('ca.pem');
    t.like(await runToEnd(['cert', 'create', `--dir=${directory}`, 'node-a=localhost']), { exitCode: 0 });
    const leaf = read('node-a/cert.pem');
    t.is(await verdict(read('node-a/ca.pem'), leaf), 'ok');
    t.is(read('ca.pem'), original);

    const due = { fromMs: Date.now() - 300 * 86_400_000, toMs: Date.now() + 40 * 86_400_000 };
    writeFileSync(path('ca.pem'), withLimits(original, read('ca-key.pem'), due));
    t.regex((await runToEnd(['cert', 'renew', `--dir=${directory}`])).stdout, /renewed the CA/);
    t.is(await verdict(read('node-a/ca.pem'), leaf), 'ok');
  },
);
