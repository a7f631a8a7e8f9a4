import { appendFileSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { h2PingProbe } from '../../../agent/checks/h2-ping-probe.ts';
import { httpProbe } from '../../../agent/checks/http-probe.ts';
import { tcpProbe } from '../../../agent/checks/tcp-probe.ts';
import { certificates } from '../../harness/certificates.ts';
import { loopbackLookup } from '../../harness/no-network.ts';
import { withOpenssl } from '../../harness/tools.ts';

withOpenssl('checks with TLS trust what the host trusts, also when that changes', async (t) => {
  const authority = await certificates(t);
  const { cert, key } = await authority.issue('web');
  const credentials = { cert: readFileSync(cert), key: readFileSync(key), allowHTTP1: true };
  const server = createSecureServer(credentials, (_, response) => response.end());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const before = { ...process.env };
  t.teardown(() => {
    server.close();
    for (const name of ['SSL_CERT_FILE', 'SSL_CERT_DIR', 'NODE_EXTRA_CA_CERTS']) delete process.env[name];
    Object.assign(process.env, before);
  });
  const { port } = server.address() as AddressInfo;
  const target = { host: '127.0.0.1', port, tls: { serverName: '', skipVerify: false } };
  const http = { method: 'GET', headers: {}, body: '', tlsSkipVerify: false, followRedirects: true };
  const probes = [
    tcpProbe(target, loopbackLookup),
    h2PingProbe(target, loopbackLookup),
    httpProbe({ ...http, url: `https://127.0.0.1:${port}/` }, loopbackLookup),
  ];
  const statuses = async (): Promise<string> => {
    const results = await Promise.all(probes.map((probe) => probe(new AbortController().signal)));
    return [...new Set(results.map(({ status }) => status))].join();
  };
  const [bundle, directory] = [join(dirname(cert), 'bundle'), join(dirname(cert), 'store')];
  writeFileSync(bundle, '-----BEGIN CERTIFICATE-----\nbroken\n-----END CERTIFICATE-----\n');
  process.env.SSL_CERT_FILE = bundle;
  process.env.SSL_CERT_DIR = directory;
  t.is(await statuses(), 'critical');
  appendFileSync(bundle, readFileSync(authority.cert));
  t.is(await statuses(), 'passing', 'the authority is added to the bundle');
  const atAddress = { ...target, tls: { serverName: '192.0.2.1', skipVerify: false } };
  const { summary } = await tcpProbe(atAddress, loopbackLookup)(new AbortController().signal);
  t.regex(summary, /IP: 192\.0\.2\.1 is not in the cert's list/, 'a server name that is an address counts too');
  writeFileSync(bundle, '');
  t.is(await statuses(), 'critical', 'and removed again');
  process.env.NODE_EXTRA_CA_CERTS = cert;
  t.is(await statuses(), 'passing', 'the certificate itself is trusted');
  delete process.env.NODE_EXTRA_CA_CERTS;
  mkdirSync(directory);
  copyFileSync(authority.cert, join(directory, 'company.pem'));
  t.is(await statuses(), 'passing', 'the authority is in the directory');
});
