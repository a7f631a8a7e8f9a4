// What an import decides, for records that the Consul of the other tests cannot have, and batch by batch.

import test from 'ava';
import { anonymousToken, managementPolicy } from '../../../access/acl/acl-records.ts';
import { AclTable } from '../../../access/acl/acl-table.ts';
import { toWrite } from '../../../access/acl/rights.ts';
import { type ConsulAcls, readConsulAcls } from '../../../cli/acl/consul-acls.ts';
import { settingsWarnings } from '../../../cli/acl/import.ts';
import { planImport } from '../../../cli/acl/import-plan.ts';
import { selectRecords } from '../../../cli/acl/import-records.ts';
import { type ConsulApi, ConsulError } from '../../../common/consul/consul-api.ts';
import { aclKey } from '../../../registry/records/access/acl-records.ts';
import { type Row, tokenRow } from '../../access/acl/records.ts';
import fc from '../../harness/fast-check.ts';

const idOf = (kind: number, at: number): string => `${kind}0000000-0000-0000-0000-${String(at).padStart(12, '0')}`;
const nothing: ConsulAcls = {
  policies: [],
  roles: [],
  tokens: [],
  tokensIndex: 0,
  queries: [],
  authMethods: [],
  bindingRules: [],
};
const policy = (at: number, Rules = '') => ({ ID: idOf(1, at), Name: `p${at}`, Rules });
const token = (at: number, more = {}) => ({ AccessorID: idOf(3, at), SecretID: `secret-${at}`, ...more });
const putRow = (table: AclTable, [key, value]: Row) =>
  table.apply(key, { key, value, createRevision: 1, modRevision: 1 });

function runImport(table: AclTable, source: Partial<ConsulAcls>, afterBatch = () => {}) {
  const { problems, wanted } = selectRecords({ ...nothing, ...source }, table);
  const { batches } = planImport(wanted, table);
  for (const batch of batches) {
    for (const change of batch) {
      if ('put' in change) putRow(table, [aclKey(change.list, change.put.id), JSON.stringify(change.put)]);
      else if ('remove' in change) table.apply(aclKey(change.list, change.remove), undefined);
    }
    afterBatch();
  }
  return { batches, problems };
}

test('after each batch, a token has its old rights, its new ones, or none', async (t) => {
  const some = fc.subarray([0, 1, 2]);
  const rule = fc.tuple(fc.constantFrom('', 'a', 'b'), fc.constantFrom('write', 'deny'));
  const site = fc.record({
    rules: fc.array(fc.array(rule, { maxLength: 2 }), { minLength: 3, maxLength: 3 }),
    roles: fc.tuple(some, some, some),
    tokens: fc.array(fc.tuple(some, some), { maxLength: 4 }),
  });
  const links = (kind: number, all: number[]) => all.map((at) => ({ ID: idOf(kind, at) }));
  const rightsIn = (table: AclTable): string[] =>
    [0, 1, 2, 3].map((at) => {
      const stored = table.get('tokens', idOf(3, at));
      return ['a', 'b', 'c']
        .filter((key) => stored && table.rightsOf(stored, 'dc1').decide(toWrite('key', key)).isAllowed)
        .join();
    });
  // Changed policies between the others put these into different batches.
  const gap = fc.constantFrom(0, 60);
  const property = fc.property(site, site, gap, (first, second, fillers) => {
    const [before, after] = [first, second].map(({ roles, rules, tokens }, run) => ({
      policies: rules.flatMap((each, at) => [
        policy(at, each.map(([label, level]) => `key_prefix "${label}" { policy = "${level}" }`).join('\n')),
        ...Array.from({ length: fillers }, (_, n) => ({ ...policy(100 * (at + 1) + n), Description: `run ${run}` })),
      ]),
      roles: roles.map((each, at) => ({ ID: idOf(2, at), Name: `r${at}`, Policies: links(1, each) })),
      tokens: tokens.map(([own, ofRoles], at) => token(at, { Policies: links(1, own), Roles: links(2, ofRoles) })),
    }));
    const [table, fresh] = [new AclTable(), new AclTable()];
    runImport(table, before!);
    runImport(fresh, after!);
    const [old, next] = [rightsIn(table), rightsIn(fresh)];
    runImport(table, after!, () => t.true(rightsIn(table).every((now, at) => ['', old[at], next[at]].includes(now))));
    t.deepEqual(rightsIn(table), next);
    t.deepEqual(runImport(table, after!), { batches: [], problems: [] });
  });
  await fc.assert(property, { numRuns: 60 });
});

test('batches are limited in number and in size', (t) => {
  const tokens = Array.from({ length: 10_000 }, (_, at) => token(at));
  const policies = [600, 600, 1100].map((kib, at) => ({ ...policy(at), Description: 'x'.repeat(kib * 1024) }));

  const { batches, problems } = runImport(new AclTable(), { policies, tokens });

  t.deepEqual(problems, ['policy "p2": needs more than 1024 KiB']);
  t.deepEqual(
    batches.map(({ length }) => length),
    [1, 1, ...Array(166).fill(60), 40],
  );
});

test('templated policies, auth methods and records that cannot be read are named', (t) => {
  const { batches, problems } = runImport(new AclTable(), {
    tokens: [token(1, { TemplatedPolicies: [{}] }), token(2, { ExpirationTime: 'soon' })],
    authMethods: [{ Name: 'k8s', Type: 'kubernetes', CreateIndex: 1 }],
    bindingRules: [{ ID: 'b', AuthMethod: 'k8s' }],
  });

  t.deepEqual(batches, []);
  t.deepEqual(problems, [
    'auth method "k8s": Type: Rollcall has only the type "jwt", which pods of Kubernetes can use too',
    `token ${idOf(3, 1)}: has templated policies; replace them with policies or identities`,
    `token ${idOf(3, 2)}: has a field that cannot be read`,
  ]);
});

test('an auth method is taken over with all its rules and their roles, or not at all', (t) => {
  const Config = { JWKSURL: 'https://issuer.example', ClaimMappings: { team: 'team' } };
  const names = ['whole', 'later', 'cut'];
  const terms = [
    ['service', 'web'],
    ['templated-policy', 'builtin/dns'],
    ['role', `team-\${value.team}`],
  ];
  const table = new AclTable();

  const { problems } = runImport(table, {
    roles: [{ ID: idOf(2, 1), Name: 'team-a', TemplatedPolicies: [{}] }],
    tokens: names.map((AuthMethod, at) => token(at, { AuthMethod })),
    authMethods: names.map((Name) => ({ Name, Type: 'jwt', Config, CreateIndex: 1 })),
    bindingRules: terms.map(([BindType, BindName], at) => ({
      ID: idOf(4, at),
      AuthMethod: names[at],
      BindType,
      BindName,
    })),
  });

  t.regex(
    problems.join('\n'),
    /^role .*\nauth method "later": binding rule .*BindType.*\nauth method "cut": its role "team-a"[^\n]*$/,
  );
  const { id } = table.named('methods', 'whole')!;
  t.deepEqual([table.all('methods').length, table.all('bindings').map(({ method }) => method)], [1, [id]]);
  t.deepEqual(
    table.all('tokens').flatMap(({ login }) => login ?? []),
    [{ methodName: 'whole', method: id }, { methodName: 'later' }, { methodName: 'cut' }],
  );
});

test("the cluster's own tokens keep their links, and the policies that these lead to", (t) => {
  const table = new AclTable();
  runImport(table, { policies: [policy(1, 'key "a" { policy = "deny" }')] });
  putRow(table, tokenRow('anonymous', { id: anonymousToken.id, policies: [idOf(1, 1)] }));

  const { batches, problems } = runImport(table, {
    tokens: [{ AccessorID: anonymousToken.id, SecretID: 'anonymous' }],
  });

  t.deepEqual(batches, []);
  t.regex(problems.join('\n'), /has given it other links\npolicy "p1": stays as it was/);
});

function consulWith(answer: (path: string) => unknown): ConsulApi {
  return { request: async ({ path }) => ({ value: answer(path), chars: 0, index: 1, isFiltered: false }) };
}

test('a read is refused if the policies keep changing, or if a token cannot be read', async (t) => {
  let index = 0;
  const answers = (nextIndex: () => number) => (path: string) => {
    if (path.startsWith('acl/policies')) return [{ ID: managementPolicy.id, ModifyIndex: nextIndex() }];
    if (path.startsWith('acl/tokens')) return [{ AccessorID: anonymousToken.id }];
    if (path.endsWith(anonymousToken.id) && index === 0) throw new ConsulError(500, 'No cluster leader');
    return /^acl\/(roles|auth-methods|binding-rules)/.test(path) ? [] : { ID: managementPolicy.id };
  };

  await t.throwsAsync(readConsulAcls(consulWith(answers(() => 1))), { message: /No cluster leader/ });
  await t.throwsAsync(readConsulAcls(consulWith(answers(() => ++index))), { message: /keep changing/ });
});

test('settings of Consul that give other decisions get a warning', async (t) => {
  const allow = { ACLDefaultPolicy: 'allow' };
  for (const settings of [allow, { ACLResolverSettings: allow }]) {
    const self = { Config: { Datacenter: 'east' }, DebugConfig: { ...settings, ACLEnableKeyListPolicy: true } };
    const warnings = await settingsWarnings(
      consulWith(() => self),
      'dc1',
    );
    t.regex(warnings.join('\n'), /default policy is allow.*\n.*enable_key_list_policy.*\n.*east, and our hosts in dc1/);
  }
});
