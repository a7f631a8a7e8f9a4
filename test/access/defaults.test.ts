// The promises of SECURITY.md that the tables of options and the lock file decide.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { loadRole, roleNames } from '../../bin/roles.ts';
import { page } from './table.ts';

/** By role and option: the table of docs/reference/access.md with the requests to this port. */
const listeners: Readonly<Record<string, string>> = {
  'server --listen-client-urls': 'calls',
  'server --listen-client-http-urls': 'calls',
  'server --listen-metrics-urls': 'routes',
  'server --listen-dashboard-urls': 'routes',
  'server --listen-peer-urls': 'peers',
  'agent --http-addr': 'routes',
  'agent --https-addr': 'routes',
  'dns --listen': 'services',
  'dns --tls-listen': 'services',
  'dns --listen-metrics-urls': 'services',
  'proxy --listen-addr': 'calls',
  'proxy --http-listen': 'services',
  'proxy --route': 'services',
  'proxy --routes-file': 'services',
  'proxy --xds-listen': 'services',
  'host --xds-listen': 'services',
  'host --http-addr': 'routes',
  'host --https-addr': 'routes',
  'host --dns-listen': 'services',
  'host --dns-tls-listen': 'services',
  'host --dns-listen-metrics-urls': 'services',
  'host --proxy-listen-addr': 'calls',
  'host --proxy-http-listen': 'services',
  'host --proxy-route': 'services',
  'host --proxy-routes-file': 'services',
};

test('every option that opens a port has a table', async (t) => {
  const found: string[] = [];
  for (const role of roleNames) {
    const names = Object.keys((await loadRole(role)).options);
    found.push(...names.filter((name) => /listen|route|-addr$/.test(name)).map((name) => `${role} --${name}`));
  }
  t.deepEqual(found.sort(), Object.keys(listeners).sort());
  const text = readFileSync(page, 'utf8');
  for (const table of Object.values(listeners)) t.true(text.includes(`<!-- ${table} -->`), table);
});

test('by default, every role listens on loopback only', async (t) => {
  for (const name of roleNames) {
    const addresses = Object.entries((await loadRole(name)).options)
      .filter(([flag]) => /listen|-addr$/.test(flag))
      .flatMap(([, option]) => String(option.default ?? option.defaultText ?? '').split(','))
      .filter((address) => address !== '');
    t.true(addresses.length > 0, name);
    for (const address of addresses) t.regex(address, /^(http:\/\/)?(localhost|127\.0\.0\.1):\d+$/, name);
  }
});

test('every dependency is locked by its hash, and no further one has an install script', (t) => {
  const lock = readFileSync(join(import.meta.dirname, '..', '..', 'package-lock.json'), 'utf8');
  const { packages } = JSON.parse(lock) as {
    packages: Record<string, { integrity?: string; hasInstallScript?: true }>;
  };
  const entries = Object.entries(packages).filter(([path]) => path !== '');

  t.deepEqual(
    entries.filter(([, { integrity }]) => !integrity?.startsWith('sha512-')),
    [],
  );
  // These only check or speed up what they install.
  t.deepEqual(
    entries.filter(([, { hasInstallScript }]) => hasInstallScript).map(([path]) => path.replace('node_modules/', '')),
    [
      '@grpc/grpc-js-xds/node_modules/protobufjs',
      '@grpc/proto-loader/node_modules/protobufjs',
      'esbuild',
      'etcd3/node_modules/protobufjs',
      'koffi',
    ],
  );
});
