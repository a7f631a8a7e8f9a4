// Intentions treat the command of `rollcall run --uses` as its service: real hosts, guards and kernels.

import { join } from 'node:path';
import { root } from '../docs/project-files.ts';
import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import { testUnless } from '../harness/tools.ts';
import { rollcall } from '../virtual/virtual-world.ts';
import { GuardedWorld } from './guarded-world.ts';
import { echo, isAlive, session } from './programs.ts';

const [alice, mallory, carol] = [1001, 1002, 1003];
const token = 'the-token-of-this-host-0123456789';

testUnless(missingIsolation('ss', 'curl', 'setpriv'))(
  'a program calls as its service, and no other user gets in by that name or by its port',
  async (t) => {
    const world = await GuardedWorld.create(t);
    const [data, lone, app] = await Promise.all([
      world.join('data'),
      world.join('lone', { flags: [`--callers=billing=${alice}`, `--http-token=${token}`] }),
      world.join('app', { flags: [`--callers=billing=${alice}`] }),
    ]);
    await echo(data.machine, [5432]);
    await data.register('db', 5432);
    await app.sees('db', 1);
    const change = (words) => world.run(`intention ${words} --timeout=60s`);
    const start = async (service, user) => {
      const flags = ['--agent=127.0.0.1:8500', `--service=${service}`, '--port=0', '--drain=0s', '--uses=db'];
      // The checkout may be closed to other users.
      const as = user ? ['setpriv', `--reuid=${user}`, '--ambient-caps=+dac_override', '--inh-caps=+dac_override'] : [];
      const run = app.machine.start([
        ...as,
        ...rollcall,
        'run',
        ...flags,
        '--',
        'sh',
        '-c',
        'echo port $DB_PORT.; sleep 900',
      ]);
      t.teardown(() => run.end('SIGTERM'));
      await run.waitFor('.\n');
      return { run, place: { host: '127.0.0.1', port: Number(/port (\d+)/.exec(run.stdout)[1]) } };
    };
    const answer = async ({ place: { port } }, user = 0) => {
      const program = `process.setuid(${user}); const it = net.connect(${port}, '127.0.0.1', () => it.write('hi\\n'));
        it.on('data', () => process.exit(0)).on('error', () => {}).on('close', () => process.exit(1))`;
      return (await app.machine.run([process.execPath, '-e', program])).code === 0;
    };
    const shop = await start('shop');
    for (const name of ['shop', 'billing']) await change(`allow ${name} db`);
    const [own, early] = [
      await session(app.machine, 'own', shop.place),
      await session(app.machine, 'early', shop.place, mallory),
    ];
    await change('mode db enforce');
    await early.ended;

    const [other, billing, forged] = [
      await start('other'),
      await start('billing', alice),
      await start('shop', mallory),
    ];
    t.deepEqual([await answer(shop), await answer(billing, alice)], [true, true]);
    t.deepEqual(
      [await answer(other), await answer(forged, mallory), await answer(shop, mallory)],
      [false, false, false],
    );
    t.regex(other.run.stderr, /the intention of db refuses other; "rollcall intention allow other db" admits it/);
    t.regex(forged.run.stderr, /refuses shop; .*--callers shop=USER/);

    // The SDK's first call follows its declaration at once. The echo is no HTTP, but it was reached.
    await change('allow job db --force');
    const job = `const { dispatcher } = await import('${join(root, 'sdk/sdk.ts')}');
      process.setuid(${carol});
      await fetch('http://db/', { dispatcher: dispatcher({ caller: 'job', token: '${token}' }) }).catch(({ cause }) => console.log(cause.name))`;
    t.like(await lone.machine.run([process.execPath, '-e', job]), { stdout: 'HTTPParserError\n' });

    await change('revoke billing db');
    await app.host.restart();
    await world.shows('intention show db', /shop/);
    t.deepEqual([await isAlive(own), await answer(shop)], [true, true]);
    await change('allow other db');
    await eventually('the new caller gets in', () => answer(other));
    await change('revoke shop db');
    await own.ended;
    t.deepEqual([await answer(shop), await answer(other)], [false, true]);
  },
);
