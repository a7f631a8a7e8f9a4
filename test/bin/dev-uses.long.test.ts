// `rollcall dev` beside a command, for other containers, and with a shared cluster.

import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { root } from '../docs/project-files.ts';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { execute, rollcallBin, spawnRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { GuardedWorld } from '../intentions/guarded-world.ts';
import { rollcall } from '../virtual/virtual-world.ts';

const isolated = testUnless(missingIsolation('curl', 'dig'));
const serving = (text) => [
  process.execPath,
  '-e',
  `http.createServer((_, it) => it.end('${text}')).listen(process.env.PORT)`,
];

test('several commands each get a registry of their own, and leave neither a file nor a process', async (t) => {
  const TMPDIR = temporaryDirectory(t);
  const script = `sleep 600 & echo $!; $0 put k $1 >/dev/null; sleep 1; $0 get k --print-value-only; echo "[$CONSUL_HTTP_TOKEN]"; exit $1`;
  const env = { TMPDIR, CONSUL_HTTP_TOKEN: 'of-production', ROLLCALL_ENDPOINTS: 'https://127.0.0.1:1' };
  const results = await Promise.all(
    ['3', '4'].map((code) => execute(rollcallBin, ['dev', '--', 'sh', '-c', script, rollcallBin, code], { env })),
  );
  for (const [at, { code, stdout }] of results.entries()) {
    const [pid, ...lines] = stdout.trimEnd().split('\n');
    t.deepEqual([code, lines, existsSync(`/proc/${pid}`)], [at + 3, [`${at + 3}`, '[]'], false]);
  }
  t.deepEqual(
    readdirSync(TMPDIR).filter((name) => name.startsWith('rollcall-dev')),
    [],
  );
  t.like(await execute(rollcallBin, ['dev', '--', 'no-such-program']), { code: 127 });
});

test('a signal goes to the command, and the flags of a host apply', async (t) => {
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'web.yaml'), '{service: web, port: 9, checks: []}');
  const script = 'trap "exit 9" TERM; $0 service wait web; $0 node list; echo waiting; sleep 600 & wait';
  const dev = spawnRollcall(t, [
    'dev',
    `--config-dir=${directory}`,
    '--node=mine',
    '--datacenter=lab',
    '--',
    'sh',
    '-c',
    script,
    rollcallBin,
  ]);
  await dev.waitFor('waiting');
  t.regex(dev.stdout, /^available web.*\nmine /s);
  t.is((await dev.end('SIGTERM')).code, 9);
  t.regex((await execute(rollcallBin, ['dev', '--endpoints=a:1'])).stderr, /unknown flag/);
});

isolated(
  'with --listen, programs in other containers register at their own addresses, and call each other',
  async (t) => {
    const machine = await IsolatedMachine.create(t);
    const [one, other] = [await machine.attach('br1', '10.1.0'), await machine.attach('br2', '10.2.0')];
    await machine.shell('echo 1 > /proc/sys/net/ipv4/ip_forward');
    await machine
      .start([...rollcall, 'dev', '--listen=0.0.0.0', `--data-dir=${temporaryDirectory(t)}`])
      .waitFor('Ctrl-C');
    const run = (flags) => [...rollcall, 'run', '--agent=10.1.0.1:8500', '--drain=0s', ...flags.split(' '), '--'];
    const prices = one.start([...run('--service=prices --port=9000 --check=http:/'), ...serving('4.20')]);
    t.teardown(() => prices.end('SIGTERM'));
    const waited = await other.run([...rollcall, '--endpoints=10.2.0.1:2379', 'service', 'wait', 'prices']);
    t.regex(waited.stdout, /at 10\.1\.0\.2:9000/);
    t.like(await other.run([...run('--service=shop --port=0 --uses=prices'), 'sh', '-c', 'curl -s $PRICES_URL']), {
      stdout: '4.20',
    });

    // Replicas have the same port, and workers have none.
    const replica = other.start([...run('--service=prices --port=9000 --check=http:/'), ...serving('4.20')]);
    t.teardown(() => replica.end('SIGTERM'));
    const program = `const { register } = await import('${join(root, 'sdk/sdk.ts')}');
      for (const port of [1, undefined, undefined]) await register({ service: 'job', port, checks: [] });
      setInterval(() => {}, 1000);`;
    for (const each of [one, other])
      each.start([process.execPath, '-e', program], { CONSUL_HTTP_ADDR: '10.1.0.1:8500' });
    await eventually('all of them', async () =>
      /^job +6 +6 .*^prices +2 +2 /ms.test(await machine.shell(`${rollcall.join(' ')} service list`)),
    );
  },
);

isolated(
  'a viewer gets the services of a shared cluster that do not run locally, and leaves no trace there',
  async (t) => {
    const [world, XDG_CONFIG_HOME] = [await GuardedWorld.create(t), temporaryDirectory(t)];
    const laptop = await world.machine.attach('lan1', '10.0.1');
    for (const [id, port] of Object.entries({ a: 9001, canary: 9002 })) {
      world.machine.start(serving(id), { PORT: `${port}` });
      const record = { address: '10.0.0.1', port, protocol: 'http', tags: [id], node: 'far' };
      await world.run(`put /rollcall/services/prices/${id} ${JSON.stringify(record)}`);
    }
    for (const words of ['split prices canary=0', 'alias set costs prices']) await world.run(`service ${words}`);
    await world.machine.run(
      ['sh', '-c', `echo a-long-password-1 | ${rollcall.join(' ')} access grant anna viewer --password-stdin`],
      world.admin,
    );
    const env = { XDG_CONFIG_HOME };
    const start = () =>
      laptop.start([...rollcall, 'dev', '--shared', '--services-port=8080', `--data-dir=${XDG_CONFIG_HOME}/data`], env);
    t.is((await start().ended).code, 2, 'there is no profile');
    const saved = [
      '--endpoints=https://10.0.0.1:2379',
      `--cacert=${world.admin.ROLLCALL_CACERT}`,
      '--user=anna:a-long-password-1',
    ];
    t.is((await laptop.run([...rollcall, 'profile', 'save', ...saved], env)).code, 0);
    const revision = async () =>
      (await world.run('get --prefix --keys-only /rollcall/')).match(/\/(nodes|services|answering|usage)\/.*/g);
    const before = await revision();
    const dev = start();
    await dev.waitFor('Ctrl-C');
    t.regex(dev.stdout, /give them --endpoints 127\.0\.0\.1:2379/);
    const answers = async (name) => {
      const urls = Array(6).fill(`http://${name}.service.rollcall.internal/`).join(' ');
      return [
        ...new Set((await laptop.shell(`curl -s --noproxy '' -x 127.0.0.1:8080 -w '\\n' ${urls}`)).trim().split('\n')),
      ].join();
    };
    const gets = (name, wanted) => eventually(`${wanted} for ${name}`, async () => (await answers(name)) === wanted);
    t.deepEqual([await answers('prices'), await answers('costs')], ['a', 'a']);
    t.is(await laptop.shell('dig +short -p 8600 @127.0.0.1 prices.service.rollcall.internal'), '10.0.0.1\n');
    const [{ Node, Service }] = JSON.parse(
      await laptop.shell('curl -s 127.0.0.1:8500/v1/health/service/prices?passing'),
    );
    t.deepEqual([Node.Node, Service.Address || Node.Address], ['far', '10.0.0.1']);
    const calling = [
      ...rollcall,
      'run',
      '--service=shop',
      '--port=0',
      '--uses=prices',
      '--',
      'sh',
      '-c',
      'curl -s $PRICES_URL',
    ];
    t.like(await laptop.run(calling), { stdout: 'a' });

    const own = laptop.start([
      ...rollcall,
      'run',
      '--service=prices',
      '--port=9000',
      '--drain=0s',
      '--',
      ...serving('mine'),
    ]);
    t.teardown(() => own.end('SIGTERM'));
    await gets('costs', 'mine');
    t.deepEqual(await revision(), before);
    await own.end('SIGTERM');
    await gets('prices', 'a');
    t.regex(dev.stderr, /prices no longer runs here: its calls now go to the shared cluster/);
    await world.run('service split prices --remove');
    await world.run('service drain prices a');
    await gets('prices', 'canary');
    // A rule that is set locally stays.
    await laptop.shell(`${rollcall.join(' ')} service rules set prices --idle-timeout=7s`);
    await world.run('service rules set prices --idle-timeout=9s');
    await world.run('service drain prices a --undo');
    await world.run('service drain prices canary');
    await gets('prices', 'a');
    t.regex(await laptop.shell(`${rollcall.join(' ')} service rules show prices`), /7s/);
    await world.core.end('SIGKILL');
    t.is(await answers('prices'), 'a');
  },
);
