// Jobs of the client commands. A peer's line is the one that does the same work, as
// docs/reference/consul-commands.md lists them.

import { base64, keyOf, putKeys, value } from './contents.ts';
import { ask, type Job, job, listOf, type Mark, type More, nameOf, run, type Step, until, write } from './job.ts';

export function command(line: string, mark: Mark, more: More = {}): Job {
  const samples = more.grows || more.isAlone ? 1 : 3;
  return job('', run(line, mark, more), { samples, ...more, name: `command: ${more.name ?? nameOf(line)}` });
}

const own = (line: string, mark: Mark, more: More = {}): Job => command(line, mark, { isAlone: true, ...more });
/** One sample is enough where the start of Node.js decides the ratio. */
const once = (line: string, mark: Mark, more: More = {}): Job => command(line, mark, { samples: 1, ...more });
const grows = true;
const watch = 'watch -type service -service';

const forEachService = (name: string, section: (index: number, n: number) => object): Step =>
  write('settings.json', (turn) => {
    const entries = listOf('services', turn, (at) => [`${name}-${at}`, section(at, Number(turn.values.n))]);
    return { services: Object.fromEntries(entries) };
  });
const rules = forEachService('svc', (_, n) => ({ rules: { 'idle-timeout': `${60 + (n % 900)}s` } }));
const aliases = forEachService('alias', (at) => ({ 'alias-of': `svc-${at}` }));
const apply = run('apply -f settings.json');
const applied = [run('apply -f settings.json --dry-run --exit-code')];
const available = (exactly: number): Step => until(ask('GET /v1/rollcall/resolve/svc-3', '"share"', { exactly }));
const lease = run('lease grant 600', 'granted', { keep: /lease (?<lease>\w+)/ });
const manual = 'service register manual --id manual-1 --address 127.0.0.1 --port 80 --lease $lease';
const noManual = 'service deregister manual manual-1';
const wrapper = 'run --endpoints 127.0.0.1:$core --service wrapped --port 0 --drain 0s -- sleep 1';
const wasRegistered = (name: string): Step => until(run(`service history ${name}`, 'registered'));

const registry = [
  command('--help', 'Usage'),
  command('version', /\d+\.\d+/),
  command('service list', 'svc-', { peer: 'catalog services -tags', least: 'services', grows }),
  command('service show svc-2', 'svc-2-', { peer: `${watch} svc-2`, least: 5 }),
  command('service show big', 'big-', { peer: `${watch} big`, least: 'big', grows }),
  command('service resolve svc-2', '127.2.', { peer: `${watch} svc-2 -passingonly true`, least: 5 }),
  command('node list', 'node-', { peer: 'catalog nodes', least: 'nodes', grows }),
  command('node show node-1', 'svc-', { peer: 'catalog services -node node-1', least: 20 }),
  command('member list', '127.0.0.1', { name: 'member list, beside Consul', peer: 'operator raft list-peers' }),
  command('lock --agent 127.0.0.1:$edge job -- echo held', 'held', {
    name: 'lock --agent',
    peer: 'lock -shell=false job echo held',
  }),
  own('status', /services/i, { grows }),
  own('doctor', 'cluster', { grows, codeMax: 1 }),
  own('debug --log /dev/null debug-$n.tar.gz', 'debug-$n', { name: 'debug', grows }),
  own('explain svc-2', '5 of 5'),
  own('service wait svc-2 --count 5', ''),
  own('service history svc-2', 'svc-2'),
  own('service history', 'svc-', { grows }),
  own('service callers svc-2', 'svc-2'),
  own(wrapper, '', { name: 'run, from its start to its end', after: [wasRegistered('wrapped')] }),
  own(manual, '', { name: 'service register', before: [lease], after: [run(noManual, 'manual-1')] }),
  own(noManual, 'manual-1', { before: [lease, run(manual)] }),
  own('datacenter list', 'DATACENTER'),
  own('service drain svc-3 svc-3-15', 'drained', { after: [available(4), run('service drain svc-3 svc-3-15 --undo')] }),
  own('node drain node-0', 'drained', { after: [run('node drain node-0 --undo')] }),
  own('service alias set cart svc-2', 'cart', { after: [run('service alias remove cart')] }),
  own('service rules set svc-5 --idle-timeout 90s', 'svc-5'),
  own('service split svc-6 v1=90 v2=10', 'v1', { after: [run('service split svc-6 --remove')] }),
  own('service policy set svc-7 --prefer-zone', 'svc-7', { after: [run('service policy remove svc-7')] }),
];

const imported = write('keys.json', (turn) =>
  listOf('importedKeys', turn, (at) => ({ key: keyOf('new', at), flags: 0, value: base64(value) })),
);
const importEnd = [ask('GET /v1/kv/new/?keys', 'key-', { exactly: 'importedKeys' }), ask('DELETE /v1/kv/new/?recurse')];
const versions = ['first', 'second'].map((body) => ask('PUT /v1/kv/edited', 'true', { body }));

const keys = [
  command('kv get app/team-0/key-1', value),
  command('kv put one 1', 'Success'),
  command('kv delete one', 'Success', { before: [ask('PUT /v1/kv/one')] }),
  command('kv list app/', 'team-', { peer: 'kv get -keys app/', least: 'folders', grows }),
  command('kv get --recurse app/', value, { least: 'keys', grows }),
  command('kv export app/', '"app/', { exactly: 'keys', grows }),
  command('kv import @keys.json', '', { before: [imported], after: importEnd, grows }),
  command('kv delete --recurse old/', 'Success', {
    before: [putKeys('old')],
    after: [ask('GET /v1/kv/?keys&separator=/', 'old/', { exactly: 0 })],
    grows,
  }),
  own('kv history edited', 'first', { before: versions }),
  own('kv rollback edited', 'edited', { before: versions, after: [ask('GET /v1/kv/edited?raw', 'first')] }),
  own('earlier-values keep kept/', 'kept/', { after: [run('earlier-values keep --stop kept/')] }),
  own('earlier-values purge edited', '', { before: versions }),
  command('snapshot save $n.db', /saved/i, { name: 'snapshot save, beside Consul', grows }),
];

/** They come late, because their settings stay. */
const settings = [
  own(apply.line!, 'svc-', { name: 'apply, rules for all services', before: [rules], after: applied, grows }),
  own('export', 'idle-timeout', { before: [rules, apply], exactly: 'services', grows }),
  own('service rules list', 'svc-', { before: [rules, apply], least: 'services', grows }),
  own(apply.line!, 'alias-', { name: 'apply, as many aliases', before: [aliases], after: applied, grows }),
  own('service alias list', 'alias-', { before: [aliases, apply], least: 'services', grows }),
];

export const consulCommands: readonly Job[] = [...registry, ...keys];

export const lateConsulCommands: readonly Job[] = [
  ...settings,
  command('snapshot restore $n.db --online --yes', '', {
    peer: 'snapshot restore $n.db',
    before: [run('snapshot save $n.db'), ask('DELETE /v1/kv/app/?recurse')],
    after: [until(ask('GET /v1/kv/app/?keys', 'key-', { exactly: 'keys' }))],
    grows,
  }),
];

const token = ask('PUT /v1/acl/token', '', {
  body: { Policies: [{ Name: 'application' }] },
  keep: /"AccessorID":"(?<id>[^"]+)"/,
});

const allow = run('intention allow 10.9.0.0/24 svc-4');
const forbid = run('intention remove svc-4');
const invitation = run('join-token create -w json', '', { keep: /"id":"(?<id>\w+)/ });
const viewer = 'access grant person-$n viewer --link';

/** For a cluster with TLS, ACLs and `--init`. */
export const securedCommands: readonly Job[] = [
  command('acl tokens', 'kept', { peer: 'acl token list', least: 'few', grows }),
  command('acl create-token --policy application', /-\w+-/, { peer: 'acl token create -policy-name application' }),
  command('access revoke $id', '$id', { peer: 'acl token delete -id $id', before: [token] }),
  own('acl status', 'enforce'),
  own('acl explain --accessor $accessor key read one', 'application'),
  own('intention allow 10.9.0.0/24 svc-4', 'svc-4', { after: [forbid] }),
  own('intention revoke 10.9.0.0/24 svc-4', 'svc-4', { before: [allow] }),
  own('intention show svc-4', '10.9.0.0/24', { before: [allow] }),
  own('intention list', 'svc-4', { before: [allow] }),
  own('intention remove svc-4', 'svc-4', { before: [allow] }),
  own(viewer, 'https://'),
  own('access list', 'person-$n', { before: [run(viewer)] }),
  own('dashboard link', 'https://'),
  own('dashboard sessions', ''),
  own('join-token create', 'rollcall1.'),
  own('join-token list', '$id', { before: [invitation] }),
  own('join-token revoke $id', '$id', { before: [invitation] }),
];

const saved = [run('snapshot save $n.db')];
const [user, role] = [run('user add user-$n:secret'), run('role add role-$n')];
const revision = run('put one $n -w json', '', { keep: /"revision":(?<revision>\d+)/ });
const grant = run('user grant-role user-$n role-$n');
const permit = run('role grant-permission role-$n read one');

export const etcdCommands: readonly Job[] = [
  command('get app/team-0/key-1', value),
  command('put one 1', 'OK'),
  command('get --prefix app/', value, { exactly: 'keys', grows }),
  command('lock job -- echo held', 'held'),
  once('del one', '1', { before: [revision] }),
  once(`txn <<< $'\\nput one 1\\n\\n'`, 'SUCCESS', { name: 'txn' }),
  once('compaction $revision', 'compacted', { before: [revision], grows }),
  once('defrag', 'Finished', { grows }),
  once('lease grant 600', 'granted'),
  once('lease timetolive $lease', 'remaining', { before: [lease] }),
  once('lease keep-alive --once $lease', 'keepalived', { before: [lease] }),
  once('lease list', '$lease', { before: [lease] }),
  once('lease revoke $lease', 'revoked', { before: [lease] }),
  once('member list', 'started'),
  once('alarm list', ''),
  once('endpoint health', 'is healthy'),
  once('endpoint status', '127.0.0.1'),
  once('endpoint hashkv', '127.0.0.1', { grows }),
  once('snapshot save $n.db', /saved/i, { grows }),
  once('snapshot status $n.db', 'B', { before: saved, grows }),
  once('snapshot restore $n.db --data-dir $n', '', { before: saved, grows }),
  once('user add user-$n:secret', 'created'),
  once('user grant-role user-$n role-$n', 'granted', { before: [user, role] }),
  once('user get user-$n', 'role-$n', { before: [user, role, grant] }),
  once('user list', 'user-$n', { before: [user] }),
  once('role add role-$n', 'created'),
  once('role grant-permission role-$n read one', 'updated', { before: [role] }),
  once('role get role-$n', 'one', { before: [role, permit] }),
  once('role list', 'role-$n', { before: [role] }),
  own('auth status', 'false'),
  own('cluster-health', 'healthy'),
];
