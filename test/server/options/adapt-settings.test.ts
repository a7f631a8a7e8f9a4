import test from 'ava';
import { commonOptions } from '../../../common/config/common-options.ts';
import { loadOptions } from '../../../common/config/load-options.ts';
import { adaptSettings } from '../../../server/options/adapt-settings.ts';
import { serverConfig } from '../../../server/options/server-config.ts';
import { options } from '../../../server/options/server-options.ts';

function configure(file: string) {
  const sources = { argv: ['--config-file=etcd.yml'], env: {}, prefixes: [], readFile: () => file };
  const loaded = loadOptions({ ...options, ...commonOptions }, sources);
  const { values, warnings } = adaptSettings(loaded.values, loaded.origins);
  return { values, config: serverConfig(values), warnings: [...loaded.warnings, ...warnings] };
}

const good = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256';
const older = 'TLS_RSA_WITH_AES_256_GCM_SHA384';

test('settings that start etcd start the server, each with a warning', (t) => {
  const { values, config, warnings } = configure(`name: a
name: b
max-request-bytes: 33554432
cipher-suites: [${good}, ${older}]
auto-compaction-mode: revision
auto-compaction-retention: 5m
unsafe-no-fsync: yes
listen-client-urls: http://0.0.0.0:12379
client-transport-security: {ca-file: ca.pem, cert-file: c.pem, key-file: k.pem}
---
name: c`);
  t.like(values, { name: 'b', maxRequestBytes: 30 * 1024 * 1024, cipherSuites: [good], trustedCaFile: 'ca.pem' });
  t.like(config.node, { autoCompaction: { mode: 'off' }, clientUrls: ['http://localhost:12379'] });
  t.deepEqual(
    warnings.map((text) => Number(text.split(':')[1])).sort((a, b) => a - b),
    [2, 3, 4, 6, 7, 8, 9, 11],
  );
});

test('unknown suites, and only older ones, are refused', (t) => {
  for (const suites of [older, `${good},TLS_NONSENSE`]) t.throws(() => configure(`cipher-suites: ${suites}`));
});

test('a merge key keeps the demand for client certificates', (t) => {
  const { values, warnings } = configure(`peer-transport-security: &tls
  {Client-Cert-Auth: yes, trusted-ca-file: ca.pem, cert-file: &c c.pem, key-file: *c}
client-transport-security:
  key-file: own.pem
  <<: *tls`);
  t.like(values, { clientCertAuth: true, trustedCaFile: 'ca.pem', keyFile: 'own.pem', peerKeyFile: 'c.pem' });
  t.deepEqual(warnings, []);
});
