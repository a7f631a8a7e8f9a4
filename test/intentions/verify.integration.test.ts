// `intention verify` against real guards and kernels, from a core node, a caller's machine and the instance's own.

import { missingIsolation } from '../harness/isolated-machine.ts';
import { testUnless } from '../harness/tools.ts';
import { rollcall } from '../virtual/virtual-world.ts';
import { type GuardedHost, GuardedWorld } from './guarded-world.ts';

const test = testUnless(missingIsolation('ss', 'curl', 'setpriv'));
const [alice, bob, carol] = [1001, 1002, 1003];

test('verify observes what the intention promises to each machine and user, and finds an open port', async (t) => {
  const world = await GuardedWorld.create(t);
  const [data, app] = await Promise.all([
    world.join('data'),
    world.join('app', { flags: [`--callers=billing=${alice}`] }),
  ]);
  const program = `process.setuid(${carol}); net.createServer(() => console.log('accepted')).listen(5432, () => console.log('ready'))`;
  const server = data.machine.start([process.execPath, '-e', program]);
  await Promise.all([server.waitFor('ready'), data.register('db', 5432)]);
  await Promise.all([app.sees('db', 1), world.shows('get --prefix --keys-only /rollcall/guard/', /billing/)]);
  await world.run('intention allow billing db --timeout=60s');
  await world.run('intention mode db enforce --timeout=60s');

  // The capability lets the user read this checkout. Without credentials, the command asks the agent.
  const verify = async ({ machine }: GuardedHost, user: number, env = {}) => {
    const as = ['setpriv', `--reuid=${user}`, '--inh-caps=+dac_read_search', '--ambient-caps=+dac_read_search'];
    const { code, stderr, stdout } = await machine.run([...as, ...rollcall, 'intention', 'verify', 'db'], env);
    return `${code} ${/5432 +(.*)/.exec(stdout)?.[1]?.replace(/ +/g, ' ') ?? stderr}`;
  };
  const [admitted, refused] = ['0 admitted admitted ok', '0 refused refused ok'];
  t.deepEqual(
    await Promise.all([verify(app, alice), verify(app, bob), verify(data, 0), verify(data, bob), verify(data, carol)]),
    [admitted, refused, admitted, refused, admitted],
  );
  t.regex(await world.run('intention verify db'), /refused +refused +ok/, 'a core node is a stranger too');
  // The confirmations of a change carry all that the guards have noted.
  await world.run('intention allow 10.9.0.0/24 db --timeout=60s');
  t.deepEqual(JSON.parse(await world.run('intention show db -w json')).refused, []);
  t.notRegex(server.output(), /accepted/);

  await data.machine.run([...data.guardCommand, 'open']);
  const open = await world.attempt('intention verify db');
  t.regex(open.stdout, /^db +10.0.\d.2:5432 +refused +admitted +DIFFERS$/m);
  t.is(open.code, 1);
  t.notRegex(server.output(), /accepted/);

  await data.machine.run([...data.guardCommand, 'close']);
  await data.machine.shell('ip address add 10.0.8.8/32 dev eth0');
  await Promise.all([data, app].map((host) => host.register('db', 5433, { ID: 'floating', Address: '10.0.8.8' })));
  await world.shows('intention verify db', new RegExp(`^floating +${app.address}:5433 +refused +refused +ok$`, 'm'));
});
