import test from 'ava';
import { DefinitionFiles } from '../../../agent/definitions/definition-files.ts';

const demandsAfter = (name, ...versions) => {
  const files = new DefinitionFiles({ node: 'a' });
  for (const text of versions) files.load(new Map([[name, { text }]]));
  return files.demands.map(({ protection }) => protection);
};
const [acls, certificates, https, cluster] = ['ACLs', 'client certificates', 'HTTPS only', 'TLS to the cluster'];

for (const [name, text, expected] of [
  ['a.hcl', 'acl { enabled = true }', [acls]],
  ['a.hcl', 'acl = { enabled = true, default_policy = "deny" }\nservice { name = "web" }', [acls]],
  ['a.json', '{"ACL": {"Enabled": true}}', [acls]],
  ['a.json', '{"acl_default_policy": "deny"}', [acls]],
  ['a.hcl', 'acl { enabled = false, default_policy = "deny" }', []],
  ['a.hcl', 'acl { enabled = true, default_policy = "allow" }', []],
  ['a.hcl', 'acl { tokens { agent = "x" } }\nports { http = 8500 }\nverify_incoming = false', []],
  ['a.hcl', 'tls { defaults { verify_incoming = true } }', [certificates, cluster]],
  ['a.hcl', 'tls { defaults { verify_incoming = true }\n https { verify_incoming = false } }', [cluster]],
  ['a.json', '{"verify_incoming_https": true, "ports": {"http": -1, "https": 8501}}', [certificates, https]],
  ['a.hcl', 'auto_encrypt { tls = true }', [cluster]],
  ['a.hcl', 'acl {\n  enabled = true\n  default_policy = "deny"\n', [acls]],
  ['a.hcl', '# verify_incoming = true\nservice {', []],
]) {
  test(`${JSON.stringify(text)} asks for ${expected.join(' and ') || 'nothing'}`, (t) => {
    t.deepEqual(demandsAfter(name, text), expected);
  });
}

test('a demand outlasts a broken edit, and ends with a valid one', (t) => {
  const asking = 'acl { enabled = true }';
  t.deepEqual(demandsAfter('a.hcl', asking, 'ac'), [acls]);
  t.deepEqual(demandsAfter('a.hcl', asking, 'datacenter = "dc1"'), []);
});

test('an unreadable file counts if its name is that of settings, unless an earlier version is known', (t) => {
  const files = new DefinitionFiles({ node: 'a' });
  const load = (contents) => files.load(new Map(Object.entries(contents))) && files.demands.map(({ source }) => source);
  const unreadable = { error: 'cannot be read: EACCES' };

  t.deepEqual(load({ 'consul.hcl': unreadable, 'web.hcl': unreadable }), ['consul.hcl']);
  t.deepEqual(load({ 'consul.hcl': { text: 'log_level = "warn"' } }), []);
  t.deepEqual(load({ 'consul.hcl': unreadable }), []);
});
