// The commands for traffic rules, and what a real host then does at virtual names, in DNS and in Consul's API.

import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import { testUnless } from '../harness/tools.ts';
import { domain, resolve, VirtualWorld } from './virtual-world.ts';

const test = testUnless(missingIsolation('curl')).serial;

test('a host obeys rules at every way in, also for inherited connections and without its core', async (t) => {
  const world = await VirtualWorld.create(t);
  const { host, machine } = world;
  await world.setUp();
  await host.start();
  const start = async (program: string) => {
    const running = machine.start([process.execPath, '-e', program]);
    await running.waitFor('ready');
    return running;
  };
  const service = async (...args: string[]) => t.like(await world.rollcall('service', ...args), { code: 0 });
  const curl = async (...args: string[]) => (await machine.run(['curl', '-s', '--noproxy', '*', ...args])).stdout;
  await start(`http.createServer(({ socket }, response) => response.end(socket.localAddress)).listen(7100, '0.0.0.0');
    net.createServer((it) => it.on('error', () => {}).pipe(it)).listen(7101, () => console.log('ready'))`);

  await service('rules', 'set', 'db', '--proxy-protocol=v2');
  await world.register('db/a', { port: 7101, tags: ['primary'] });
  const address = await world.addressOf('primary.db.virtual');
  const pooled = await start(`net.connect(5432, '${address}').on('error', ({ code }) => console.log(code))
    .on('data', (it) => console.log('ready', it.subarray(20, 24).join('.'), String(it.readUInt16BE(26))))`);
  await pooled.waitFor(`ready ${address} 5432`);
  await host.restart();
  await service('rules', 'set', 'db', '--unmatched-timeout=100ms');
  await world.register('db/a', { port: 7101, tags: ['replica'] });
  await pooled.waitFor('ECONNRESET');

  const [blue, green, api] = ['127.0.0.2', '127.0.0.3', 'http://127.0.0.1:8500/v1'];
  await world.register('web/blue', { address: blue, port: 7100, tags: ['blue'] });
  await world.register('web/green', { address: green, port: 7100, tags: ['green'] });
  await curl(`${api}/query`, '-d', JSON.stringify({ Name: 'any', Service: { Service: 'web' } }));
  await service('rules', 'set', '*', '--protocol=http', '--tag-header=X-Version');
  const listed = async (path: string) => {
    const body = JSON.parse(await curl(`${api}/${path}`));
    return (body.Nodes ?? body).map(({ Service }) => Service.Address).sort();
  };
  const check = async (shown: string) => {
    await eventually('the split', async () =>
      (await resolve(machine, 'web.service', 'any.query')).every((it) => it === shown),
    );
    for (const url of ['web.virtual', 'any.query.virtual'].map((name) => `http://${name}.${domain}/`)) {
      t.is(await curl(url, url), shown + shown);
      t.is(await curl(url, '-H', 'X-Version: blue'), blue);
    }
    t.deepEqual(await listed('health/service/web?stale'), [blue, green]);
    for (const path of ['health/service/web?policy&stale', 'query/any/execute?stale'])
      t.deepEqual(await listed(path), [shown]);
  };
  await service('split', 'web', 'blue=100', 'green=0');
  await check(blue);
  await service('split', 'web', 'green=100', 'blue=0');
  await check(green);
  await world.core.end('SIGKILL');
  await host.restart();
  await check(green);
});

test('an HTTP check makes a virtual name balance requests, once all instances have one and no rule objects', async (t) => {
  const world = await VirtualWorld.create(t);
  const { host, machine } = world;
  await world.setUp();
  await host.start();
  const program = `http.createServer(({ socket }, response) => response.end(socket.localAddress + ' '))
    .listen(7100, '0.0.0.0', () => console.log('ready'))`;
  await machine.start([process.execPath, '-e', program]).waitFor('ready');
  const url = `http://web.virtual.${domain}/`;
  const oneConnectionReaches = (count: number) =>
    eventually(`${count} instances`, async () => {
      const answers = (await machine.run(['curl', '-s', '--noproxy', '*', url, url, url, url])).stdout
        .trim()
        .split(' ');
      return answers.length === 4 && new Set(answers).size === count;
    });
  await world.register('web/a', { address: '127.0.0.2', port: 7100, httpPorts: [7100] });
  await world.register('web/b', { address: '127.0.0.3', port: 7100, httpPorts: [7100] });
  await oneConnectionReaches(2);
  await world.register('web/old', { address: '127.0.0.4', port: 7100 });
  await oneConnectionReaches(1);
  await world.register('web/old', { address: '127.0.0.4', port: 7100, httpPorts: [7100] });
  await oneConnectionReaches(3);
  t.like(await world.rollcall('service', 'rules', 'set', 'web', '--protocol=tcp'), { code: 0 });
  await oneConnectionReaches(1);
});
