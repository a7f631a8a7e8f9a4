// The files that people write, and the values of other systems' registries.

import assert from 'node:assert/strict';
import { parseDefinitions } from '../../agent/definitions/parse-definitions.ts';
import { commonOptions } from '../../common/config/common-options.ts';
import { loadOptions } from '../../common/config/load-options.ts';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { FileProblem } from '../../common/files/file-problem.ts';
import { decodePem, decodeText } from '../../common/files/user-file.ts';
import { UsageError } from '../../common/runtime/role.ts';
import {
  goZeroLayout,
  grpcNamingLayout,
  kratosLayout,
  skydnsLayout,
} from '../../registry/records/layouts/foreign-layouts.ts';
import { adaptSettings } from '../../server/options/adapt-settings.ts';
import { serverConfig } from '../../server/options/server-config.ts';
import { options } from '../../server/options/server-options.ts';
import { type FuzzTarget, jsonTarget, target, textTarget } from './target.ts';

const yaml = `x-a: &a {port: 80, tags: &t [a, "b"], meta: {k: }}
services:
  - <<: *a
    service: web
    checks:
      - http: /a
        body: |
          b
        tls_skip_verify: yes
---
service: db
`;
const hcl = `datacenter = "a" # b
service {
  name = "web" /* c */
  port = 80
  tags = ["a", "\${b("c")}"]
  tagged_addresses "wan" { address = "::1" }
  check {
    http = "http://a/"
    body = <<END
b
END
  }
}
checks = [{ name = "a", service_id = "db", ttl = "5s" }]
`;
const check = { name: 'a', http: 'http://a/', header: [{ A: ['b'] }], interval: '5s' };
const consul = {
  service: [{ name: 'web', id: 'a', port: 80, meta: [{ a: 'b' }], check: [check], connect: { sidecar_service: {} } }],
  checks: [
    { ...check, service_id: 'a' },
    { name: 'b', grpc: 'a:1', timeout: '1s' },
  ],
  ports: { dns: 53 },
};
const ours = { services: [{ service: 'a', port: 1, tags: ['a'], checks: [{ grpc: ':1' }, { alias: { node: 'a' } }] }] };
const settings = `name: a
listen-client-urls: &u [http://127.0.0.1:1]
advertise-client-urls: *u
max-request-bytes: 64MiB
peer-transport-security: &s {cert-file: a, key-file: b, client-cert-auth: yes}
client-transport-security: {<<: *s}
`;
const layouts = [skydnsLayout, grpcNamingLayout, goZeroLayout, kratosLayout].map((create) => create('/p/'));
const foreignValue = {
  host: 'a',
  Port: 1,
  text: 'a',
  Addr: 'a:1',
  Metadata: { weight: '1' },
  endpoints: ['http://a:1'],
};

function readDefinitions(name: string, text: string): void {
  assert.ok(parseDefinitions(name, text, { node: 'a', scriptChecks: true }).problems.length <= 21);
}

function readSettings(text: string): void {
  const sources = { argv: ['--config-file=a'], env: {}, prefixes: [], readFile: () => text };
  const { values, origins } = loadOptions({ ...options, ...commonOptions }, sources);
  serverConfig(adaptSettings(values, origins).values);
}

function readForeign(key: string, value: string): void {
  for (const layout of layouts) layout.read(`/p/${key}`, Buffer.from(value));
}

export const fileTargets: readonly FuzzTarget[] = [
  target(
    'encodings',
    () =>
      ['\ufeffa: ö # b\r\n', '\ufeff-----BEGIN A-----\r\n'].flatMap((it) => [
        Buffer.from(it),
        Buffer.from(it, 'utf16le'),
      ]),
    (bytes) => [decodePem(bytes), decodeText(bytes)],
    FileProblem,
  ),
  textTarget('definitions in YAML', [yaml], (text) => readDefinitions('a.yaml', text)),
  textTarget('definitions in JSON', [JSON.stringify(consul, undefined, 1)], (text) => readDefinitions('a.json', text)),
  textTarget('definitions in HCL', [hcl], (text) => readDefinitions('a.hcl', text)),
  jsonTarget('fields of definitions', [consul, ours], (value) => readDefinitions('a.json', JSON.stringify(value))),
  textTarget('settings files', [settings], readSettings, UsageError),
  textTarget('environment files', ['# a\nA=b\\\nc \nB="d\\"" \'e\'\n'], readEnvironmentFile),
  textTarget('keys of other registries', ['a/b:1/b:1', '[::1]:80'], (text) => [
    readForeign(text, JSON.stringify(foreignValue)),
    readForeign('a', text),
  ]),
  jsonTarget('values of other registries', [foreignValue], (value) => readForeign('a/b', JSON.stringify(value))),
];
