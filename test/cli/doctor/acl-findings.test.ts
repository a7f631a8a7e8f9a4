import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { aclProblems } from '../../../access/acl/acl-problems.ts';
import { AclTable } from '../../../access/acl/acl-table.ts';
import { type AclFacts, aclFindings } from '../../../cli/doctor/acl-findings.ts';
import { aclKey, aclVersionRecord } from '../../../registry/records/access/acl-records.ts';
import type { LeaseRecord } from '../../../registry/records/leases/lease-record.ts';
import { modeRow, policyRow, putRows, type Row, tokenRow } from '../../access/acl/records.ts';
import { rollcallEndpoint } from '../../harness/endpoints.ts';
import { eventually } from '../../harness/eventually.ts';
import { startRollcall, temporaryDirectory } from '../../harness/rollcall.ts';
import { runToEnd } from '../verb-run.ts';

function lines(rows: readonly Row[], more: Partial<AclFacts> = {}): string[] {
  const table = new AclTable(rows.map(([key, value]) => ({ key, value, createRevision: 1, modRevision: 1 })));
  const facts = {
    table,
    liveNodes: [],
    readers: [],
    reporters: [],
    problems: more.reporters === undefined ? [] : aclProblems(table, more.reporters),
    leases: [],
    queries: [],
    exported: [],
    hasAuthentication: true,
    hasBridge: false,
    ...more,
  };
  return aclFindings(facts).map(({ state, text }) => `${state}: ${text}`);
}

const lease = (node: string, release?: string, since = 0): LeaseRecord => ({
  node,
  holder: 'agent',
  ttlSeconds: 10,
  since,
  release,
});

test('ACLs that are off are mentioned only if tokens wait during a move from Consul', (t) => {
  const token = tokenRow('secret');
  t.deepEqual(lines([token], { hasAuthentication: false, leases: [lease('old')] }), []);
  t.deepEqual(lines([modeRow('off')], { hasBridge: true }), []);
  for (const rows of [[token], [token, modeRow('off')]]) {
    t.regex(lines(rows, { hasBridge: true }).join(), /^warning: tokens are stored, but ACLs are off/);
  }
});

test('hosts that disagree with the cluster are a problem, and so is a cluster that has lost its ACLs', (t) => {
  const open = { name: 'new', mode: 'off' } as const;
  const blind = { name: 'dns on b', mode: 'off', trouble: 'denied' } as const;
  t.deepEqual(lines([], { reporters: [open, blind] }), []);
  t.deepEqual(lines([], { reporters: [open, { name: 'old', mode: 'enforce', trouble: 'lost' }] }), [
    'problem: the cluster has lost its ACLs',
    'problem: these keep the last ones that they knew: old',
    'problem: these enforce none, and allow every request: new',
  ]);
  t.deepEqual(lines([tokenRow('restored')], { reporters: [] }), ['problem: the cluster has lost its ACLs']);
  t.deepEqual(lines([tokenRow('prepared'), [aclVersionRecord.key(), '']], { reporters: [open] }), []);
  t.deepEqual(lines([modeRow('enforce')], { reporters: [blind, { name: 'a', mode: 'enforce' }] }), [
    'problem: these get no changes of the ACLs, because their users may not read them: dns on b',
    'problem: in the cluster, ACLs are enforced, but on these, ACLs are off: dns on b',
  ]);
});

test('a rule for a node must also cover the name under which the bridge exports it', (t) => {
  const missed = (...rules: string[]) =>
    lines([modeRow('enforce'), policyRow('p', ...rules)], { exported: ['a'] }).slice(1);
  for (const rules of [['deny node a'], ['read node *', 'deny node a'], ['read node a'], ['read node a-*']]) {
    t.deepEqual(missed(...rules), ['problem: policy "p" treats the node "a" differently from "a-rollcall"']);
  }
  for (const rules of [['deny node a*'], ['deny node a', 'deny node a-rollcall'], ['write node a'], ['deny node b']]) {
    t.deepEqual(missed(...rules), []);
  }
});

test('a cluster that does not say whether it has authentication gets no warning', (t) => {
  t.deepEqual(lines([modeRow('enforce')], { hasAuthentication: undefined }), ['ok: they are enforced']);
});

test('doctor finds an open cluster, a damaged record, and a responder without a data directory', async (t) => {
  const endpoint = await rollcallEndpoint(t);
  const doctor = async (): Promise<string> => (await runToEnd(['--endpoints', endpoint, 'doctor'])).stdout;
  await startRollcall(t, ['dns', '--endpoints', endpoint, '--listen', '127.0.0.1:0']);
  t.notRegex(await doctor(), /acls:/);

  await putRows(`http://${endpoint}`, [modeRow('enforce'), [aclKey('policies', 'x'), '{']]);

  await eventually('the responder', async () => /after a restart .*: dns on /.test(await doctor()));
  const report = await doctor();
  t.regex(report, /PROBLEM {2}acls: \/rollcall\/acl\/policies\/x cannot be read/);
  t.regex(report, /warning {2}acls: the cluster has no authentication/);
  t.notRegex(report, /older than|token for DNS/);
  await eventually('the anonymous token', async () =>
    /warning {2}acls: these find no service .*: dns on /.test(await doctor()),
  );

  const tokenFile = join(temporaryDirectory(t), 'default.token');
  writeFileSync(tokenFile, 'late');
  await startRollcall(t, [
    'dns',
    '--endpoints',
    endpoint,
    '--listen',
    '127.0.0.1:0',
    '--acl-default-token-file',
    tokenFile,
  ]);
  await eventually('the missing token', async () => /PROBLEM {2}acls: the token for DNS/.test(await doctor()));
  await putRows(`http://${endpoint}`, [tokenRow('late')]);
  await eventually('the token', async () => !/token for DNS/.test(await doctor()));
});
