// Generated machines with real hosts, guards and kernels: no stranger reaches an instance that is reported as
// guarded, by any way, and its callers do. MACHINES sets how many are tried.

import { startFakeEngine } from '../agent/docker/fake-engine.ts';
import { eventually } from '../harness/eventually.ts';
import fc from '../harness/fast-check.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { GuardedWorld } from './guarded-world.ts';
import { echo, surprises } from './programs.ts';

const test = testUnless(missingIsolation('ss', 'curl', 'setpriv')).serial;
const [alice, bob] = [1001, 1002];
const numbers = { data: 2, standby: 3, app: 4, stranger: 5 };

const otherKinds = ['redirected', 'bridged', 'macvlan', 'floating'];
const shapes = fc.record({
  hasIpv6: fc.constantFrom(true, true, false),
  alias: fc.constantFrom('', 'label eth1:1', undefined),
  /** Which of the machine's addresses the first instance registers. */
  home: fc.nat(),
  translation: fc.constantFrom('redirect to :PORT', 'dnat ip to ADDRESS:PORT'),
  kinds: fc.shuffledSubarray(otherKinds, { minLength: 2 }),
});

/** Four machines, of which each round gives every one a second interface in a network of that round. */
async function arrange(t) {
  const [world, engine] = [await GuardedWorld.create(t), await startFakeEngine(t)];
  const [data, standby, app] = await Promise.all([
    world.join('data', { flags: [`--docker=unix://${engine.path}`] }),
    world.join('standby'),
    world.join('app', { flags: [`--callers=billing=${alice}`] }),
  ]);
  const stranger = await world.machine.attach('outside', '10.0.9');
  const [bridged, onLan] = [await data.container(), await IsolatedMachine.create(t)];
  // Both have the address of Docker's bridge, and answers to it would reach the stranger.
  for (const machine of [app.machine, stranger])
    await machine.shell(
      'ip link add docker0 up type veth peer inner; ip link set inner up; ip address add 172.30.0.1/16 dev docker0',
    );
  await data.machine.shell(`nft 'table inet site { chain in { type nat hook prerouting priority -100; }; }'`);
  await world.machine.shell('ip link add second up type bridge');
  engine.networks.set('lan', { Driver: 'macvlan' });
  const machines = { data: data.machine, standby: standby.machine, app: app.machine, stranger };
  return { world, engine, data, standby, app, stranger, bridged, onLan, machines };
}

/** Returns the addresses of each machine in the new network. */
async function connect({ machines, world }, { alias, hasIpv6 }, round) {
  const addresses = {};
  for (const [name, machine] of Object.entries(machines)) {
    const [four, other, six] = [
      `10.${round}.1.${numbers[name]}`,
      `10.${round}.1.${numbers[name] + 10}`,
      `fd${round}::${numbers[name]}`,
    ];
    if (round > 10) await machine.shell('ip link delete eth1');
    await world.machine.shell(`ip link add s${name} up master second type veth peer eth1 netns ${machine.pid}`);
    await machine.shell(`ip link set eth1 up; ip address add ${four}/24 dev eth1
      ${alias === undefined ? '' : `ip address add ${other}/24 dev eth1 ${alias}`}
      ${hasIpv6 ? `ip address add ${six}/64 dev eth1 nodad` : ''}`);
    addresses[name] = [four, ...(alias === undefined ? [] : [other]), ...(hasIpv6 ? [six] : [])];
  }
  for (const machine of [machines.app, machines.stranger])
    await machine.shell(`ip route replace 172.17.0.0/24 via ${addresses.data[0]}`);
  await machines.data.shell(`ip route replace 172.30.0.0/16 via ${addresses.stranger[0]}`);
  return addresses;
}

/** Starts and registers the instances. `places` are for all callers, and `detours` only for listed machines. */
async function deploy(site, { home, kinds, translation }, { addresses, round, service }) {
  const { bridged, data, engine, onLan, standby } = site;
  const own = [data.address, ...addresses.data];
  const at = (hosts, port) => hosts.map((host) => ({ host, port }));
  const four = own.filter((address) => !address.includes(':'));
  const nat = (rule) => data.machine.shell(`nft 'add rule inet site in fib daddr type local ${rule}'`);
  const makers = {
    async plain(port) {
      await Promise.all([
        echo(data.machine, [port]),
        data.register(service, port, { ID: `i${port}`, Address: own[home % own.length] }),
      ]);
      return { places: at(own, port) };
    },
    async redirected(port) {
      await Promise.all([echo(data.machine, [port]), data.register(service, port, { ID: `i${port}` })]);
      await nat(`tcp dport ${port + 1} ${translation.replace('PORT', port).replace('ADDRESS', data.address)}`);
      return { places: at(own, port), detours: at(translation.includes('ADDRESS') ? four : own, port + 1) };
    },
    async bridged(port) {
      engine.run({
        name: `i${port}`,
        env: [`SERVICE_NAME=${service}`],
        ports: { [`${port + 2}/tcp`]: `0.0.0.0:${port}` },
      });
      await Promise.all([
        echo(bridged, [port + 2]),
        nat(`tcp dport { ${port}, ${port + 1} } dnat ip to 172.17.0.2:${port + 2}`),
      ]);
      return { places: at(four, port), detours: [...at(four, port + 1), ...at(['172.17.0.2'], port + 2)] };
    },
    async macvlan(port) {
      const address = `10.${round}.1.130`;
      await data.machine.shell(`ip link add link eth1 name eth0 netns ${onLan.pid} type macvlan mode bridge`);
      await onLan.shell(`ip address add ${address}/24 dev eth0; ip link set eth0 up`);
      const ports = { [`${port}/tcp`]: `0.0.0.0:${port}` };
      engine.run({ name: `i${port}`, env: [`SERVICE_NAME=${service}`], networkMode: 'lan', address, ports });
      await echo(onLan, [port]);
      return { places: [], detours: at([address], port) };
    },
    async floating(port) {
      const Address = `10.${round}.1.100`;
      await data.machine.shell(`ip address add ${Address}/24 dev eth1`);
      for (const host of [data, standby])
        await Promise.all([echo(host.machine, [port]), host.register(service, port, { ID: `i${port}`, Address })]);
      return { places: at([Address, ...own, standby.address, ...addresses.standby], port), count: 2 };
    },
  };
  const instances = [];
  for (const [index, kind] of ['plain', ...kinds].entries()) {
    const port = 100 * round + 4_000 + 10 * index;
    instances.push({ kind, port, count: 1, detours: [], ...(await makers[kind](port)) });
  }
  return instances;
}

/** Each way from each of the `sources` that has its family. Only the second network reaches the second network. */
function callsTo(ways, sources, passes) {
  return ways.flatMap((way) => {
    const usable = sources.filter((from) => from.includes(':') === way.host.includes(':'));
    return (way.host.startsWith('10.0.') ? [undefined] : usable).map((from) => ({ ...way, from, passes }));
  });
}

test('no stranger reaches an instance of a generated machine that is reported as guarded', async (t) => {
  const site = await arrange(t);
  const { app, data, engine, standby, stranger, world } = site;
  const seen = new Set();
  const sample = await fc.sample(shapes, { numRuns: Number(process.env.MACHINES ?? 3) });
  // The last machine gets the kinds that this seed has left out.
  sample.at(-1)!.kinds.push(...otherKinds.filter((kind) => !sample.some(({ kinds }) => kinds.includes(kind))));
  for (const [at, shape] of sample.entries()) {
    const [round, service, title] = [10 + at, `db${at}`, JSON.stringify(shape)];
    const addresses = await connect(site, shape, round);
    const instances = await deploy(site, shape, { addresses, round, service });
    const waysOf = (some) => some.flatMap(({ detours, places }) => [...places, ...detours]);
    const ofStranger = (ways, passes) => [
      ...callsTo(ways, addresses.stranger, passes),
      ...ways.flatMap((way) => (way.host === addresses.data[0] ? { ...way, from: '172.30.0.1', passes } : [])),
    ];
    t.deepEqual(await surprises(stranger, ofStranger(waysOf(instances), true)), [], `every way is open: ${title}`);

    await world.run(`intention allow billing ${service} --force --timeout=60s`);
    await world.run(`intention mode ${service} enforce --force --timeout=60s`);
    let shown = [];
    const isReported = ({ count, port }) => shown.filter((it) => it.port === port && it.isGuarded).length === count;
    const guardable = instances.filter(({ kind }) => kind !== 'macvlan');
    await eventually(
      () => `guards for ${title} in ${JSON.stringify(shown)}`,
      async () => {
        shown = JSON.parse(await world.run(`intention show ${service} -w json`)).instances;
        return guardable.every(isReported) && instances.every(({ port }) => shown.some((it) => it.port === port));
      },
    );
    const guarded = instances.filter(isReported);
    const expectVerdicts = async () => {
      const found = await Promise.all([
        surprises(stranger, ofStranger(waysOf(guarded), false)),
        surprises(app.machine, callsTo(waysOf(guarded), addresses.app, false), bob),
        surprises(
          app.machine,
          callsTo(
            guarded.flatMap(({ places }) => places),
            addresses.app,
            true,
          ),
          alice,
        ),
      ]);
      t.deepEqual(found.flat(), [], title);
    };
    await expectVerdicts();
    if (shape.kinds.includes('floating')) {
      await data.machine.shell(`ip address delete 10.${round}.1.100/24 dev eth1`);
      await standby.machine.shell(`ip address add 10.${round}.1.100/24 dev eth1`);
      for (const machine of [app.machine, stranger]) await machine.shell('ip neighbor flush all');
      await expectVerdicts();
    }
    for (const network of [`10.${round}.1.0/24`, '10.0.9.2', `fd${round}::/64`])
      await world.run(`intention allow ${network} ${service} --timeout=60s`);
    t.deepEqual(
      await surprises(stranger, callsTo(waysOf(instances), addresses.stranger, true)),
      [],
      `listed: ${title}`,
    );
    for (const { kind, port } of instances) {
      seen.add(kind);
      engine.die(`i${port}`);
    }
  }
  t.is(seen.size, 5, 'every kind of instance was generated');
});

test('a link without a carrier keeps its addresses, and those of loopback and of a bridge for guests are shared', async (t) => {
  const machine = await IsolatedMachine.create(t);
  await machine.shell(`mount -t sysfs none /sys; ip link add far up type veth peer eth1; ip link set eth1 up
    ip address add 10.1.0.2/24 dev eth1; ip address add 10.1.0.3/24 dev eth1 label eth1:1; ip address add 10.9.9.9/32 dev lo`);
  await Promise.all([machine.attach('guests', '10.2.0'), machine.attach('br0', '10.3.0')]);
  await machine.shell('ip address flush dev br0; ip address add 10.3.0.7/24 dev br0');
  const program = `import { RealInterfaces } from '${new URL('../../network/intentions/real-interfaces.ts', import.meta.url)}';
    import { execSync } from 'node:child_process';
    const real = new RealInterfaces(), ofLink = () => real.interfaces().flat().filter((it) => it.startsWith('10.1.'));
    const after = (script) => (execSync(script), ofLink());
    const until = (state) => 'until grep -q ' + state + ' /sys/class/net/eth1/operstate; do sleep 0.1; done';
    const remove = async (address) => {
      execSync('ip address delete ' + address + ' dev eth1');
      for (let look = 0; look < 500 && ofLink().length > 1; look++) await new Promise((done) => setTimeout(done, 10));
      return ofLink();
    };
    console.log(JSON.stringify([after(until('up')), real.sharedNetworks().filter((it) => it.startsWith('10.')).sort(),
      after('ip link set far down; ' + until('down')), await remove('10.1.0.3/24'), after('ip link delete eth1')]))`;
  const { stdout } = await machine.run([process.execPath, '--input-type=module', '-e', program]);
  const both = ['10.1.0.2', '10.1.0.3'];
  t.deepEqual(JSON.parse(stdout), [both, ['10.2.0.0/24', '10.9.9.9'], both, ['10.1.0.2'], []]);
});

test('a change of the interfaces shows at the next look, also after looks without a change', async (t) => {
  const machine = await IsolatedMachine.create(t);
  await machine.shell('mount -t sysfs none /sys; ip link add far up type veth peer eth1; ip link set eth1 up');
  const program = `import { RealInterfaces } from '${new URL('../../network/intentions/real-interfaces.ts', import.meta.url)}';
    import { execSync } from 'node:child_process';
    const real = new RealInterfaces(), seen = [];
    const until = (state) => 'until grep -q ' + state + ' /sys/class/net/eth1/operstate; do sleep 0.1; done';
    const many = 'seq 2000 | sed "s/.*/link set far alias a&/" | ip -batch -; ';
    for (const change of [until('up') + '; ip address add 10.1.0.2/24 dev eth1', 'ip link set eth1 arp off',
      many + 'ip address add 10.1.0.3/24 dev eth1', 'ip link set far down; ' + until('down'), 'ip link delete eth1']) {
      for (let look = 0; look < 10; look++) real.interfaces(), await new Promise((done) => setTimeout(done, 20));
      execSync(change);
      seen.push([real.interfaces().flat(), real.sharedNetworks()].map((all) => all.filter((it) => it.startsWith('10.')).length));
    }
    console.log(JSON.stringify(seen))`;
  const { stderr, stdout } = await machine.run([process.execPath, '--input-type=module', '-e', program]);
  t.is(stdout.trim(), '[[1,0],[1,1],[2,2],[2,2],[0,0]]', stderr);
});

test('the kernel and /proc name the same listeners', async (t) => {
  const machine = await IsolatedMachine.create(t);
  const program = `import { readListeners } from '${new URL('../../network/intentions/real-machine.ts', import.meta.url)}';
    import { NetlinkSocket } from '${new URL('../../common/linux/netlink.ts', import.meta.url)}';
    // As on a kernel without sock_diag.
    if (process.title === 'proc') NetlinkSocket.open = async () => undefined;
    console.log(JSON.stringify(await readListeners(new Set([1000, 1001, 1002, 1003, 1004, 2999]))))`;
  const server = `const listen = (port, host) => new Promise((done) => net.createServer().listen(port, host, done));
    const bind = (type, ...place) => new Promise((done) => dgram.createSocket(type).bind(...place, done));
    (async () => {
      await Promise.all([listen(1000, '0.0.0.0'), listen(1001, '::'), listen(1002, '::ffff:127.0.0.2'), bind('udp6', 1000, '::1')]);
      process.seteuid(1234);
      for (let port = 2000; port < 3000; port += 3) await listen(port, '127.0.0.1');
      await bind('udp4', 2999);
      process.seteuid(0);
      net.connect({ port: 1000, localPort: 1003 }, () => {
        dgram.createSocket('udp4').bind(1004, function () { this.connect(9, () => console.log('ready')) });
      });
    })()`;
  await machine.start([process.execPath, '-e', server]).waitFor('ready');

  const read = async (...flags) =>
    JSON.parse((await machine.run([process.execPath, ...flags, '--input-type=module', '-e', program])).stdout);
  const listeners = await read();

  t.deepEqual(listeners, await read('--title=proc'));
  t.deepEqual(
    listeners.map(({ address, isUdp, port, user }) => `${isUdp ? 'udp' : 'tcp'} ${address} ${port} ${user}`),
    [
      'tcp 0.0.0.0 1000 0',
      'tcp 127.0.0.1 2999 1234',
      'tcp 127.0.0.2 1002 0',
      'tcp :: 1001 0',
      'udp 0.0.0.0 2999 1234',
      'udp ::1 1000 0',
    ],
  );
});

test('a user who vanishes loses its id, unless it is from a directory service and nobody else has the id', async (t) => {
  const machine = await IsolatedMachine.create(t);
  const directory = temporaryDirectory(t);
  const program = `import { callerResolver } from '${new URL('../../network/intentions/real-machine.ts', import.meta.url)}';
    import { execSync } from 'node:child_process';
    import { writeFileSync } from 'node:fs';
    process.chdir('${directory}');
    process.env.PATH = '${directory}:' + process.env.PATH;
    writeFileSync('getent', '#!/bin/sh\\ngrep -h -e "^$2:" -e ":x:$2:" /etc/passwd ${directory}/others', { mode: 0o755 });
    execSync('touch passwd; mount --bind passwd /etc/passwd');
    const resolve = callerResolver(['local', 'dynamic', 'remote'].map((user) => ({ name: user, user })));
    const lines = (users) => Object.entries(users).map(([name, id]) => name + ':x:' + id + ':1::/:\\n').join('');
    const found = async (local, others) => {
      writeFileSync('passwd', lines(local));
      writeFileSync('others', lines(others));
      return (await resolve()).map(({ absentUser, users }) => users[0] ?? absentUser);
    };
    console.log(JSON.stringify([await found({}, {}), await found({ local: 1500 }, { dynamic: 61500, remote: 9000 }),
      await found({}, {}), await found({ other: 9000 }, { dynamic: 61501 })]))`;
  const { stderr, stdout } = await machine.run([process.execPath, '--input-type=module', '-e', program]);
  t.is(stderr, '');
  t.deepEqual(JSON.parse(stdout), [
    ['local', 'dynamic', 'remote'],
    [1500, 61_500, 9000],
    ['local', 'dynamic', 9000],
    ['local', 61_501, 'remote'],
  ]);
});
