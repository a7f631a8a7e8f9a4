// The `service` verbs over a real etcd: the registry is keys and values, on any server.

import test from 'ava';
import { Etcd, etcdctl } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { withEtcd } from '../harness/tools.ts';
import { RunningVerb, runToEnd, type VerbResult } from './verb-run.ts';

const at =
  (etcd: Etcd) =>
  (command: string): Promise<VerbResult> =>
    runToEnd(['--endpoints', etcd.endpoint, ...command.split(' ')]);

withEtcd('services are listed, shown and resolved, and what cannot be read is reported beside them', async (t) => {
  const etcd = await Etcd.start(t);
  const service = at(etcd);
  const critical =
    '{"address":"10.0.0.2","port":81,"status":"critical","since":1772366400123,"tags":["v2"],"node":"n1",' +
    '"checks":[{"id":"http","status":"critical","output":"500\\n  down"}]}';
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-1', '10.0.0.1:80');
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-2', critical);
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-3', 'nonsense');
  await etcdctl(
    etcd.endpoint,
    'put',
    '/rollcall/services/db/db-1',
    '{"address":"fe80::1","port":5432,"tags":["main"],' +
      '"ports":[{"name":"sql","port":5432,"isDefault":true},{"name":"stats","port":8125,"protocol":"udp"}]}',
  );
  const unreadable =
    'unreadable: /rollcall/services/web/web-3: "nonsense" is neither a JSON object nor host:port or [v6]:port\n';

  const list = await service('service list');
  t.is(
    list.stdout,
    'SERVICE  AVAILABLE  TOTAL  PROBLEM\ndb       1          1      -\nweb      1          2      web-2: http: 500 down\n',
  );
  t.is(list.stderr, unreadable);
  t.is(
    (await service('service list -w json')).stdout,
    '[{"service":"db","passing":1,"total":1},{"service":"web","passing":1,"total":2,"problem":"web-2: http: 500 down"}]\n',
  );

  const show = await service('service show web');
  t.deepEqual(show.stdout.split('\n'), [
    'ID                            ADDRESS      STATUS      SINCE                 TAGS  NODE  LEASE  PROBLEM',
    'web-1                         10.0.0.1:80  passing     -                     -     -     -      -',
    'web-2                         10.0.0.2:81  critical    2026-03-01T12:00:00Z  v2    n1    -      http: 500 down',
    '/rollcall/services/web/web-3  -            unreadable  -                     -     -     -      "nonsense" is neither a JSON object nor host:port or [v6]:port',
    '',
  ]);
  const shown = JSON.parse((await service('service show web -w json')).stdout) as {
    instances: { id: string }[];
    unreadable: { key: string }[];
  };
  t.deepEqual(
    shown.instances.map(({ id }) => id),
    ['web-1', 'web-2'],
  );
  t.is(shown.unreadable[0]?.key, '/rollcall/services/web/web-3');

  const fresh = '{"address":"10.0.0.3","port":82,"status":"critical","checks":[{"id":"ttl","status":"critical"}]}';
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/new/new-1', fresh);
  t.regex((await service('service list')).stdout, /\nnew +0 +1 +new-1: no result yet\n/);
  t.regex(
    (await service('service show new')).stdout,
    /\nnew-1 +10\.0\.0\.3:82 +critical \(unchecked\) .* no result yet\n/,
  );
  t.regex(
    (await service('explain new')).stdout,
    /checks +BROKEN +no result yet\n +what to do: wait for the first result/,
  );

  t.is((await service('service resolve web')).stdout, '10.0.0.1:80\n');
  t.is((await service('service resolve db --tag main')).stdout, '[fe80::1]:5432\n');
  t.is((await service('service resolve db --tag main --port Stats')).stdout, '[fe80::1]:8125\n');
  t.regex((await service('service resolve web --port sql')).stderr, /no available instance with a port named "sql"\n$/);
  t.regex((await service('service show db')).stdout, / PORTS +PROBLEM\n.* sql=5432,stats=8125\/udp +-\n$/);
  const none = await service('service resolve db --tag spare');
  t.deepEqual([none.exitCode, none.stderr], [1, 'Error: service "db" has no available instance with tag "spare"\n']);
  const unknown = await service('service show nope');
  t.deepEqual([unknown.exitCode, unknown.stderr], [1, 'Error: service "nope" has no instances\n']);
});

withEtcd('an instance is registered for as long as the command runs', async (t) => {
  const etcd = await Etcd.start(t);
  const flags = '--port 8080 --address 10.0.0.9 --id web-9 --tag a --tag b --meta v=1 --ttl 5s --node n9';
  const registered = new RunningVerb(['--endpoints', etcd.endpoint, 'service', 'register', 'web', ...flags.split(' ')]);
  await eventually('it is registered', () => registered.stdout.includes('registered web/web-9 at 10.0.0.9:8080'));
  const { stdout } = await etcdctl(etcd.endpoint, 'get', '--prefix', '/rollcall/services/web/', '--print-value-only');
  t.like(JSON.parse(stdout), { address: '10.0.0.9', port: 8080, tags: ['a', 'b'], meta: { v: '1' }, node: 'n9' });
  registered.interrupt();
  const { exitCode, stdout: said } = await registered.done;
  t.is(exitCode, 0);
  t.true(said.endsWith('deregistered web/web-9\n'));
  t.is((await etcdctl(etcd.endpoint, 'get', '--prefix', '/rollcall/')).stdout, '');
});

withEtcd('an instance whose lease was revoked is registered again', async (t) => {
  const etcd = await Etcd.start(t);
  const command = 'service register web --port 1 --address h --id i --ttl 2s';
  const registered = new RunningVerb(['--endpoints', etcd.endpoint, ...command.split(' ')]);
  const lease = (): string | undefined => /under lease ([0-9a-f]{16})/.exec(registered.stdout)?.[1];
  await eventually('it is registered', () => lease() !== undefined);
  await etcdctl(etcd.endpoint, 'lease', 'revoke', lease()!);
  await eventually('it is registered again', () => registered.stdout.match(/^registered /gm)?.length === 2);
  t.regex(registered.stderr, /currently not registered: lease [0-9a-f]{16} is lost/);
  registered.interrupt();
  t.is((await registered.done).exitCode, 0);
});

withEtcd('an instance under a given lease is put once', async (t) => {
  const etcd = await Etcd.start(t);
  const service = at(etcd);
  const id = (await etcdctl(etcd.endpoint, 'lease', 'grant', '60')).stdout.split(' ')[1]!;
  const { exitCode, stdout } = await service(`service register web --port 1 --address 10.0.0.1 --id x --lease ${id}`);
  t.deepEqual([exitCode, stdout], [0, `registered web/x at 10.0.0.1:1 under lease ${id}\n`]);
  t.is((await service('service deregister web x')).stdout, 'deregistered web/x\n');
  const again = await service('service deregister web x');
  t.deepEqual([again.exitCode, again.stderr], [1, 'Error: service "web" has no instance "x"\n']);
  for (const address of ['10.0.0.1', '10.0.0.2'])
    await service(`service register web --port 1 --address ${address} --id x --lease ${id}`);
  const { exitCode: refused, stderr } = await service('service deregister web x');
  t.is(refused, 1);
  const slot = /^Error: 2 instances have the id "x": use (\S+~x~\w{8}) or \S+~x~\w{8} instead\n$/.exec(stderr)?.[1];
  t.is((await service(`service deregister web ${slot}`)).exitCode, 0);
  t.is((await service('service deregister web x')).exitCode, 0, 'one is left');
});

const wrong: readonly (readonly [string, string])[] = [
  ['service register', 'service register needs one argument, the name of the service'],
  ['service register web --port 1 --meta x', '--meta: "x" is not NAME=VALUE'],
  [
    'service register web --port 1 --lease zz',
    '--lease: strconv.ParseInt: parsing "zz": invalid syntax, expecting ID in Hex',
  ],
  ['service show a/b', '"a/b" is not a service name: it contains a slash'],
  [
    'service deregister web',
    'service deregister needs two arguments, the name of the service and the id of the instance',
  ],
];

for (const [command, message] of wrong) {
  test(`wrong usage ends with 2 and a reason: ${command}`, async (t) => {
    const { exitCode, stderr } = await runToEnd(command.split(' '));
    t.deepEqual([exitCode, stderr], [2, `Error: ${message}\n`]);
  });
}

test('unknown and incomplete verbs are answered with the nearest, or with help', async (t) => {
  const unknown = await runToEnd(['serivce', 'list']);
  t.is(unknown.exitCode, 1);
  const sub = await runToEnd(['service', 'lsit']);
  t.deepEqual([sub.exitCode, sub.stderr], [1, 'Error: unknown command "service lsit"; did you mean "service list"?\n']);
  const group = await runToEnd(['lease']);
  t.is(group.exitCode, 0);
  t.true(group.stdout.includes('lease keep-alive'));
  const help = await runToEnd(['service', 'register', '--help']);
  t.true(help.stdout.includes('--ttl DURATION'));
});

test('incomplete credentials are refused, never ignored', async (t) => {
  for (const [flag, message] of [
    ['--user=root', '--user: needs a password, from --password-file, --password or NAME:PASSWORD'],
    ['--password=x', '--password-file, --password: needs --user'],
  ] as const) {
    const { exitCode, stderr } = await runToEnd([flag, 'get', 'a']);
    t.deepEqual([exitCode, stderr], [1, `Error: ${message}\n`]);
  }
});

withEtcd('held instances are shown as such, and one command drops them', async (t) => {
  const etcd = await Etcd.start(t);
  const service = at(etcd);
  const hold = { sinceMs: Date.now(), untilMs: Date.now() + 600_000, reason: 'it accepts connections' };
  for (const id of ['web-1', 'web-2', 'web-3']) {
    const record = JSON.stringify({ ...hold, value: '10.0.0.1:80' });
    await etcdctl(etcd.endpoint, 'put', `/rollcall/registry/held/web/${id}`, record);
  }
  await etcdctl(etcd.endpoint, 'put', '/rollcall/services/web/web-3', '10.0.0.3:80');
  t.is((await service('service resolve web')).stdout, '10.0.0.3:80\n10.0.0.1:80\n10.0.0.1:80\n');
  const { stdout } = await service('service show web');
  t.regex(stdout, /web-1 .*passing \(held\).*its lease has expired/);
  t.regex(stdout, /web-3 .*passing /, 'it is registered again');
  t.like(await service('service wait web web-1 --timeout 0s'), { exitCode: 1 });
  t.is((await service('service wait web')).stdout, 'available web/web-3 at 10.0.0.3:80\n');
  t.is((await service('service release web web-1')).stdout, 'dropped web/web-1\n');
  t.is((await service('service deregister web web-2')).stdout, 'deregistered web/web-2\n');
  t.is((await service('service resolve web')).stdout, '10.0.0.3:80\n');
  t.is((await service('service release web')).stderr, 'Error: no instance of "web" is held\n');
});

withEtcd('service wait returns when enough instances are answered, or says what they lack', async (t) => {
  const etcd = await Etcd.start(t);
  const service = at(etcd);
  const put = (id: string, value: string) => etcdctl(etcd.endpoint, 'put', `/rollcall/services/web/${id}`, value);
  await put('web-1', '10.0.0.1:80');
  await put(
    'web-2',
    '{"address":"10.0.0.2","status":"critical","checks":[{"id":"http","status":"critical","output":"500"}]}',
  );
  t.like(await service('service wait web'), { exitCode: 0, stdout: 'available web/web-1 at 10.0.0.1:80\n' });
  t.like(await service('service wait web --count 2 --timeout 0s'), {
    exitCode: 1,
    stderr: 'Error: web: 1 of 2 available after 0s; web-2: http: 500\n',
  });
  t.like(await service('service wait web --tag v2 --timeout 0s'), { exitCode: 1 });
  const waiting = service('service wait web web-2 -w json');
  await put('web-2', '10.0.0.2:80');
  t.like(await waiting, { exitCode: 0, stdout: '["10.0.0.2:80"]\n' });
  await service('service drain web web-1');
  t.like(await service('service wait web web-1 --timeout 0s'), { exitCode: 1 });
});
