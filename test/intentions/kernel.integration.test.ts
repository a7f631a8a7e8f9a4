// The real guard and the real kernel, with plans that the test sends in the place of a host.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { messagesOf } from '../../network/intentions/guard-socket.ts';
import { digestOf, emptyPlan } from '../../network/intentions/plan.ts';
import { Verdicts } from '../../network/intentions/verdict.ts';
import { probeSegmentBytes, testSegmentBytes } from '../../registry/records/intentions/probe-segments.ts';
import { eventually } from '../harness/eventually.ts';
import fc from '../harness/fast-check.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { echo, isAlive, session, surprises } from './programs.ts';

const test = testUnless(missingIsolation('ss'));
const own = ['10.1.0.1', '10.2.0.1', 'fd00::1'];
const db = { host: '10.1.0.1', port: 5432 };
const door = (fields) => ({
  id: 1,
  isEnforced: true,
  isRemote: false,
  places: [],
  ports: [5432],
  sources: [],
  kept: [],
  users: [],
  ...fields,
});
const planOf = (...doors) => ({ ...emptyPlan, trusted: [0], doors: doors.map(door) });

/** A guarded machine between a neighbor and a container. */
async function arrange(t, firstEnv?) {
  const machine = await IsolatedMachine.create(t);
  const [neighbor, container] = [await machine.attach('lan', '10.1.0'), await machine.attach('inner', '10.2.0')];
  await machine.shell('echo 1 > /proc/sys/net/ipv4/ip_forward; ip address add fd00::1/64 dev lan nodad');
  await neighbor.shell('ip address add 10.1.0.130/24 dev eth0; ip address add fd00::2/64 dev eth0 nodad');
  const directory = temporaryDirectory(t);
  const [data, socket] = [join(directory, 'data'), join(directory, 'run/guard.sock')];
  const argv = [process.execPath, rollcallBin, 'guard', `--data-dir=${data}`, `--socket=${socket}`];
  const kernelId = (
    await machine.shell('echo $(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/net)')
  ).trim();
  const link = () => {
    const connection = connect(socket).on('error', () => {});
    const answers = messagesOf(connection);
    t.teardown(() => connection.destroy());
    return async (plan?, fields = {}) => {
      connection.write(`${JSON.stringify({ kernelId, plan, ...fields })}\n`);
      return JSON.parse((await answers.next()).value);
    };
  };
  const start = async (env?) => {
    const guard = machine.start(['setpriv', '--bounding-set=-all,+net_admin', ...argv, '--host-user=0'], env);
    await guard.waitFor('ready');
    const ask = link();
    const apply = async (plan) => t.like(await ask(plan), { digest: digestOf(plan), problem: undefined });
    return { guard, ask, apply };
  };
  const command = (word, env?) => machine.run([...argv, word], env);
  const expect = async (passes) => t.deepEqual(await surprises(neighbor, [{ ...db, passes }]), []);
  return {
    machine,
    neighbor,
    container,
    directory,
    data,
    argv,
    command,
    expect,
    link,
    start,
    ...(await start(firstEnv)),
  };
}

test.serial('the kernel does with generated plans what their verdicts say', async (t) => {
  const { apply, container, machine, neighbor } = await arrange(t);
  const [ports, local] = [
    [5432, 7000],
    [...own, '127.0.0.1', '::1'],
  ];
  await Promise.all([echo(machine, ports, local), echo(neighbor, ports), echo(container, ports)]);
  // The port 80 leads to a port that may have a door, and 7001 from one that may have one to the container.
  await machine.shell(`for hook in prerouting output; do nft "table inet site { chain in_$hook { type nat hook $hook priority -100;
    ip daddr 10.1.0.1 tcp dport 80 dnat ip to 10.1.0.1:5432; ip daddr 10.1.0.1 tcp dport 7001 dnat ip to 10.2.0.2:7000; }; }"; done`);
  const translations = [
    [80, '10.1.0.1', 5432],
    [7001, '10.2.0.2', 7000],
  ];
  const placesAt = (addresses) => addresses.flatMap((address) => ports.map((port) => ({ address, port })));
  const admitted = {
    id: fc.nat(3),
    isEnforced: fc.constantFrom(true, true, true, false),
    sources: fc.subarray(['10.1.0.2', '10.1.0.128/25', '10.1.0.128/26', '10.2.0.2', 'fd00::/64', 'fd00::9']),
    users: fc.option(fc.subarray([1001, 70_002]), { nil: undefined }),
  };
  const near = fc.record({
    ...admitted,
    places: fc.subarray(placesAt([...local, '10.2.0.2']), { maxLength: 5 }),
    ports: fc.subarray([...ports, 7001]),
    detour: fc.record({ token: fc.constantFrom(1, 0xa0_00b0), id: fc.nat(3), machines: fc.subarray(['10.1.0.2']) }),
  });
  const remote = fc.record({ ...admitted, places: fc.subarray(placesAt(['10.1.0.2'])) });
  const plans = fc
    .tuple(
      fc.array(near, { minLength: 1, maxLength: 3 }),
      remote,
      fc.subarray(placesAt(local), { maxLength: 2 }),
      fc.subarray(['10.1.0.2']),
    )
    .map(([doors, far, spared, probers]) => ({
      ...planOf(...doors, { ...far, ports: [], isRemote: true }),
      spared,
      probers,
    }));
  const ofUsers = [0, 1001, 70_002].map((user) => [machine, user, [...local, '10.1.0.2', '10.2.0.2']]);
  const clients = [
    ...ofUsers,
    ...['10.1.0.2', '10.1.0.130'].map((from) => [neighbor, from, ['10.1.0.1', '10.2.0.1', '10.2.0.2']]),
    [neighbor, 'fd00::2', ['fd00::1']],
    [container, '10.2.0.2', ['10.1.0.1', '10.2.0.1', '10.1.0.2']],
  ];
  // Some seeds begin with plans that refuse next to nothing, and need more of them.
  const plansMin = Number(process.env.PLANS ?? 6);
  let refused = 0;
  const hasRefusedEnough = () => refused > 50;
  for (const [played, plan] of (await fc.sample(plans, { numRuns: plansMin + 30 })).entries()) {
    if (played >= plansMin && hasRefusedEnough()) break;
    await apply(plan);
    const verdicts = new Verdicts(plan, own);
    const found = clients.map(([client, sender, addresses]) => {
      const [from, user] = typeof sender === 'string' ? [sender] : [undefined, sender];
      const calls = placesAt(addresses).flatMap((place) => {
        const passes = !verdicts.refusal(sender, place, { ...place })?.isEnforced;
        refused += Number(!passes);
        return [false, true].map((isUdp) => ({ host: place.address, port: place.port, from, isUdp, passes }));
      });
      for (const [port, address, inner] of addresses.includes('10.2.0.2') ? translations : []) {
        const passes = !verdicts.refusal(sender, { address: db.host, port }, { address, port: inner })?.isEnforced;
        calls.push({ host: db.host, port, from, passes });
      }
      return surprises(client, calls, user);
    });
    t.deepEqual((await Promise.all(found)).flat(), [], JSON.stringify(plan));
  }
  t.true(hasRefusedEnough());
});

test.serial('no packet gets a wrong verdict while the plan changes', async (t) => {
  const { apply, machine, neighbor } = await arrange(t);
  await echo(machine, [5432]);
  const other = (at) => ({ id: 2, ports: [7000 + at] });
  const plan = (at) =>
    planOf(...(at % 2 ? [other(at)] : []), {
      places: [{ address: db.host, port: 5432 }],
      sources: ['10.1.0.130', `10.9.${at >> 8}.${at & 255}`],
    });
  await apply(plan(0));
  const program = `const stranger = dgram.createSocket('udp4', () => console.log('got in'));
    const knock = () => stranger.send('x', 5432, '${db.host}', () => setImmediate(knock));
    const listed = net.connect({ host: '${db.host}', port: 5432, localAddress: '10.1.0.130' }, () => (console.log('ready'), knock()));
    listed.on('error', () => console.log('reset')).pipe(listed).write('x')`;
  const client = neighbor.start([process.execPath, '-e', program]);
  await client.waitFor('ready');
  for (let at = 1; at <= Number(process.env.PLANS ?? 20); at++) await apply(plan(at));
  t.is(client.output(), 'ready\n');
});

test('a revocation closes both ends of exactly the denied connections, and the mode log names them', async (t) => {
  const { apply, ask, machine, neighbor } = await arrange(t);
  const [server, far] = [await echo(machine, [5432]), await echo(neighbor, [5432])];
  const out = { host: '10.1.0.2', port: 5432 };
  const kept = [
    await session(neighbor, 'listed', { ...db, localAddress: '10.1.0.130' }),
    await session(machine, 'alice', db, 1001),
    await session(machine, 'alice', out, 1001),
  ];
  const cut = [
    await session(neighbor, 'stranger', db),
    await session(neighbor, 'six', { ...db, host: 'fd00::1' }),
    await session(machine, 'bob', db, 1002),
    await session(machine, 'bob', out, 1002),
  ];
  const remote = { id: 2, isRemote: true, ports: [], places: [{ address: out.host, port: 5432 }] };
  const plan = (isEnforced) =>
    planOf(...[{ sources: ['10.1.0.130'] }, remote].map((it) => ({ ...it, users: [1001], isEnforced })));
  const { knocks } = await ask(plan(false));
  t.deepEqual(knocks.map((it) => `${it.door} ${it.sender}`).sort(), ['1 10.1.0.2', '1 1002', '1 fd00::2', '2 1002']);
  for (const each of cut) t.true(await isAlive(each));
  await apply(plan(true));
  await Promise.all([
    ...cut.map(({ ended }) => ended),
    far.waitFor('ended bob'),
    ...['stranger', 'six', 'bob'].map((name) => server.waitFor(`ended ${name}`)),
  ]);
  for (const each of kept) t.true(await isAlive(each));
});

test('a revocation ends the idle connections from and to a container on both sides', async (t) => {
  const { apply, container, machine, neighbor } = await arrange(t);
  await machine.shell(`nft 'table ip nat { chain a { type nat hook prerouting priority -100; ip daddr 10.1.0.1 tcp dport 5432 dnat to 10.2.0.2:80; }
    chain b { type nat hook postrouting priority 100; ip saddr 10.2.0.2 masquerade; }; }'`);
  const [inner, far] = [await echo(container, [80]), await echo(neighbor, [6000])];
  const open = async (name) => [
    await session(neighbor, name, db),
    await session(container, name, { host: '10.1.0.2', port: 6000 }),
  ];
  const [cut, sources] = [await open('denied'), ['10.1.0.130']];
  const kept = await session(neighbor, 'listed', { ...db, localAddress: sources[0] });
  const places = [{ address: '10.2.0.2', port: 80 }];
  const remote = { isRemote: true, ports: [], places: [{ address: '10.1.0.2', port: 6000 }] };
  await apply(planOf({ places, sources }, remote));
  await Promise.all([...cut.map(({ ended }) => ended), inner.waitFor('ended denied'), far.waitFor('ended denied')]);
  t.true(await isAlive(kept));
});

test('a redirect is closed like its port, also for connections that it has led in before', async (t) => {
  const { apply, ask, directory, machine, neighbor } = await arrange(t);
  await machine.shell(`for hook in prerouting output; do
    nft "table ip site { chain in_$hook { type nat hook $hook priority -100; tcp dport 80 redirect to :5432; }; }"; done`);
  const [server, front] = [await echo(machine, [5432]), { ...db, port: 80 }];
  const kept = [await session(neighbor, 'direct', db), await session(machine, 'alice', front, 1001)];
  const cut = [await session(neighbor, 'detour', front), await session(machine, 'bob', front, 1002)];
  const detour = { token: 0x12_0034, id: 9, machines: ['10.1.0.2'] };
  const plan = (isEnforced) => planOf({ sources: ['10.1.0.2'], users: [1001], detour, isEnforced });
  const { knocks } = await ask(plan(false));
  t.deepEqual(knocks.map((it) => `${it.door} ${it.sender}`).sort(), ['1 1002', '9 10.1.0.2']);
  await apply(plan(true));
  await Promise.all([cut[1].ended, ...['detour', 'bob'].map((name) => server.waitFor(`ended ${name}`))]);
  for (const each of kept) t.true(await isAlive(each));
  await machine.shell(`nft list ruleset > ${directory}/saved.nft; nft flush ruleset; nft -f ${directory}/saved.nft
    nft list ruleset | grep -c 'meta priority 12:34'`);

  await apply(planOf({ ports: [80], sources: ['10.1.0.2'], detour }));
  t.deepEqual(await surprises(neighbor, [{ ...front, passes: true }]), []);
  t.deepEqual((await ask()).leads, [{ token: detour.token, port: 5432 }]);
  await machine.shell(`nft 'add rule ip site in_prerouting tcp dport 81 dnat to 10.2.0.2:5432'`);
  const wider = planOf({ ports: [80, 81], sources: ['10.1.0.2'], detour });
  await apply(wider);
  await surprises(neighbor, [{ ...db, port: 81, passes: false }]);
  t.deepEqual((await ask(wider)).leads.map(({ port }) => port).sort(), [0, 5432]);
});

test('the mode log notes a check that resets its handshake, and neither mode notes a probe', async (t) => {
  const { apply, ask, machine, neighbor } = await arrange(t);
  await echo(machine, [5432]);
  const from = (path) => `from '${new URL(`../../${path}.ts`, import.meta.url)}';`;
  const check = (source, segmentBytes) => {
    const program = `import { quietSockets } ${from('registry/keeper/quiet-socket')} import { loadCLibrary } ${from('common/linux/c-library')}
      const socket = quietSockets(await loadCLibrary(), ${segmentBytes})('${db.host}', 5432, '${source}'); socket.close()`;
    return neighbor.run([process.execPath, '--input-type=module', '-e', program]);
  };
  for (const isEnforced of [false, true]) {
    await apply(planOf({ id: Number(isEnforced), isEnforced }));
    await Promise.all([
      check('10.1.0.130', probeSegmentBytes),
      check('10.1.0.130', testSegmentBytes),
      check('10.1.0.2', 1_460),
    ]);
    t.deepEqual([...new Set((await ask()).knocks.map(({ sender }) => sender))], ['10.1.0.2']);
  }
});

test('a connection that the kernel cannot close is named by its door, until it has ended', async (t) => {
  const { directory, guard, machine, neighbor, start } = await arrange(t);
  await guard.end('SIGTERM');
  const script = `#!/bin/sh\ncase "$*" in *--kill*) exit 0 ;; esac; exec ${(await machine.shell('command -v ss')).trim()} "$@"\n`;
  writeFileSync(join(directory, 'ss'), script, { mode: 0o755 });
  const { ask } = await start({ PATH: `${directory}:${process.env.PATH}` });
  await echo(machine, [5432]);
  const idle = await session(neighbor, 'idle', db);
  t.like(await ask(planOf({}, { id: 2, ports: [7000] })), { problem: undefined, unclosed: [1] });
  t.false(await isAlive(idle));
  await machine.shell('ss --kill --tcp state established sport = :5432');
  await eventually('the guard notices', async () => (await ask()).unclosed.length === 0);
});

test('a guard that cannot list the tracked connections says so once, and applies its plans', async (t) => {
  const { directory, guard: first, machine, start } = await arrange(t);
  await first.end('SIGTERM');
  await machine.shell(`for name in nsenter setpriv nft ss sh cat; do ln -s $(command -v $name) ${directory}; done`);
  const { apply, ask, guard } = await start({ PATH: directory });
  await machine.shell(`mount -t tmpfs none /proc/${guard.pid}/net`);
  for (const port of [5432, 5433]) await apply(planOf({ ports: [port] }));
  t.regex((await ask()).limitation, /install the package conntrack/);
  writeFileSync(join(directory, 'conntrack'), '#!/bin/sh\n', { mode: 0o755 });
  await apply(planOf({}));
  t.is((await ask()).limitation, undefined);
  await guard.end('SIGTERM');
  t.is(guard.output().match(/install the package conntrack/g)?.length, 1);
});

test('a machine whose connections are kept opens no new one, even if it is a core node', async (t) => {
  const { apply, machine, neighbor } = await arrange(t);
  await echo(machine, [5432]);
  const open = await session(neighbor, 'early', db);
  for (const kept of ['0.0.0.0/0', '10.1.0.2']) {
    await apply({ ...planOf({ kept: [kept] }), probers: ['10.1.0.2'] });
    t.deepEqual(await surprises(neighbor, [{ ...db, passes: false }]), []);
    t.true(await isAlive(open));
  }
});

test('a core node whose connections are kept can probe the port, and gets no connection by that', async (t) => {
  const { apply, directory, machine, neighbor } = await arrange(t);
  await echo(machine, [5432]);
  const open = await session(neighbor, 'early', db);
  await apply({ ...planOf({ kept: ['10.1.0.2'], ports: [5432, 5433] }), probers: ['10.1.0.2'] });
  const probe = new URL('../../registry/keeper/tcp-reach.ts', import.meta.url);
  const program = `import('${probe}').then((it) => Promise.all([5432, 5433].map((port) => it.tcpReach('${db.host}', port))))
    .then((all) => console.log(all.join()))`;
  t.like(await neighbor.run([process.execPath, '-e', program]), { stdout: 'alive,dead\n' });
  await machine.shell(`nft list ruleset > ${directory}/saved.nft; nft --check -f ${directory}/saved.nft`);

  await neighbor.shell(`ip route add ${db.host} dev eth0 advmss ${probeSegmentBytes}`);
  const client = `net.connect(${JSON.stringify(db)})
    .on('data', () => (console.log('got in'), process.exit())).on('error', () => console.log('reset')).write('x')`;
  t.like(await neighbor.run([process.execPath, '-e', client]), { stdout: 'reset\n' });
  t.true(await isAlive(open));
});

test('a core node whose route has another source probes from the address that guards know', async (t) => {
  const { apply, machine, neighbor } = await arrange(t);
  await echo(machine, [5432]);
  await apply({ ...planOf({ ports: [5432, 5433] }), probers: ['10.1.0.130'] });
  const from = (path) => `from '${new URL(`../../${path}.ts`, import.meta.url)}';`;
  const program = `import { probePort, reachOf } ${from('registry/keeper/tcp-reach')}
    import { asCoreNode } ${from('server/join/core-probe')} import { leftPortReach } ${from('network/intentions/left-port-probe')}
    import { hostNetwork as network } ${from('common/host/host-network')} import { realClock as clock } ${from('common/runtime/real-clock')}
    const ask = (probe, own, port) => asCoreNode(probe, { clock, network, advertisedUrl: 'https://10.1.0.' + own })('${db.host}', port);
    const all = [ask(probePort, 130, 5432), ask(probePort, 130, 5433), ask(probePort, 99, 5432), ask(leftPortReach, 130, 5433)];
    console.log((await Promise.all(all)).map(reachOf).join())`;
  const output = await neighbor.run([process.execPath, '--input-type=module', '-e', program]);
  t.like(output, { stdout: 'alive,dead,dead,alive\n' });
});

test('an outgoing connection from the number of a guarded port works, also through a change of the plan', async (t) => {
  const { apply, ask, machine, neighbor } = await arrange(t);
  await echo(neighbor, [53, 5353]);
  await apply({ ...planOf({ ports: [40_000] }, { isEnforced: false }), tcpOnly: [5432, 40_000] });
  await surprises(neighbor, [{ ...db, isUdp: true, passes: false }]);
  const open = await session(machine, 'out', { host: '10.1.0.2', port: 53, localPort: 40_000 });
  t.deepEqual(
    await surprises(machine, [{ host: '10.1.0.2', port: 5353, fromPort: 40_000, isUdp: true, passes: true }]),
    [],
  );
  t.deepEqual((await ask(planOf({ ports: [40_000, 5432] }))).knocks, []);
  t.true(await isAlive(open));
});

async function outlivesReloads(t, env) {
  const { apply, directory, expect, guard, machine, neighbor, start } = await arrange(t, env);
  await echo(machine, [5432]);
  await apply({
    ...planOf({ sources: ['10.1.0.2'], ports: [5432, 40_000] }),
    probers: ['10.1.0.9'],
    stamped: ['198.18.0.0/16'],
  });
  await surprises(neighbor, [{ ...db, from: '10.1.0.130', passes: false }]);
  const saved = join(directory, 'saved.nft');
  await machine.shell(`nft list ruleset > ${saved}`);
  await apply(planOf({}));
  for (const reload of [
    'nft flush ruleset',
    `nft flush ruleset; nft -f ${saved}`,
    'nft flush table inet rollcall_guard',
  ]) {
    guard.child.kill('SIGSTOP');
    await machine.shell(reload);
    const intruder = await session(neighbor, 'intruder', db).finally(() => guard.child.kill('SIGCONT'));
    await intruder.ended;
    await expect(false);
  }
  const children = readFileSync(`/proc/${guard.pid}/task/${guard.pid}/children`, 'utf8').match(/\d+/g) ?? [];
  await guard.end('SIGKILL');
  await eventually('its children end', () => children.every((child) => !existsSync(`/proc/${child}/exe`)));
  await expect(false);
  rmSync(join(directory, 'run'), { recursive: true });
  await machine.shell('nft flush ruleset');
  await expect(true);
  await start(env);
  await expect(false);
}

test('the plan outlives a reload of the firewall, an old saved ruleset, the guard and a reboot', outlivesReloads, {});

test('the guard restores a dormant table, and one whose loss comes after thousands of other events', async (t) => {
  const { apply, directory, guard, machine } = await arrange(t);
  await apply(planOf({}));
  const listing = 'nft list table inet rollcall_guard 2>&1 || true';
  const intact = await machine.shell(listing);
  const flood = join(directory, 'flood.nft');
  const rules = Array.from({ length: 5_000 }, (_, at) => `tcp dport ${at + 1} accept`).join('\n');
  writeFileSync(flood, `table ip other { chain many {\n${rules}\n}\n}\ndelete table inet rollcall_guard\n`);

  for (const loss of [
    "nft 'add table inet rollcall_guard { flags dormant; }'",
    `nft -f ${flood}`,
    'nft flush ruleset',
  ]) {
    guard.child.kill('SIGSTOP');
    await machine.shell(loss).finally(() => guard.child.kill('SIGCONT'));
    // Sooner than the next audit.
    await eventually(loss, async () => (await machine.shell(listing)) === intact, 20_000);
  }
});

test('the guard starts a program only if a packet was denied', async (t) => {
  const { directory, guard, machine, neighbor, start } = await arrange(t);
  await guard.end('SIGTERM');
  await echo(machine, [5432]);
  const calls = join(directory, 'calls');
  const nft = (await machine.shell('PATH=/usr/sbin:/sbin:/usr/bin command -v nft')).trim();
  writeFileSync(join(directory, 'nft'), `#!/bin/sh\necho "$*" >> ${calls}\nexec ${nft} "$@"\n`, { mode: 0o755 });
  const setsRead = () => readFileSync(calls, 'utf8').match(/list set/g)?.length ?? 0;

  await machine.shell('nft flush ruleset');
  const { apply, ask } = await start({ PATH: `${directory}:${process.env.PATH}` });
  await apply(planOf({}));
  const before = setsRead();
  for (let asked = 0; asked < 3; asked++) t.deepEqual((await ask()).knocks, []);
  t.is(setsRead(), before);
  await surprises(neighbor, [{ ...db, passes: false }]);
  t.like((await ask()).knocks, [{ door: 1, sender: '10.1.0.2' }]);
});

test('one command opens the machine, with or without a guard, until another closes it', async (t) => {
  const { apply, ask, command, expect, guard, machine, start } = await arrange(t);
  await echo(machine, [5432]);
  await apply(planOf({}));
  t.regex((await command('open')).stdout, /is open/);
  t.like(await ask(planOf({ id: 2 })), { isOpen: true });
  await expect(true);
  t.regex((await command('close')).stdout, /The guard runs.*\n {2}enforced ports of this machine: 5432/);
  t.like(await ask(), { isOpen: false });
  await expect(false);
  await guard.end('SIGTERM');
  await command('open');
  await expect(true);
  await start();
  await expect(true);
});

test('the guard takes only numbers and addresses, from one host, and never closes SSH', async (t) => {
  const { apply, argv, ask, directory, expect, link, machine, neighbor } = await arrange(t);
  await echo(machine, [22, 2222, 5432]);
  writeFileSync(join(directory, 'sshd_config'), '#Port 5432\nListenAddress [::]:2222\n');
  await machine.shell(`mkdir -p /dev/shm/up/ssh /dev/shm/work; cp ${directory}/sshd_config /dev/shm/up/ssh
    mount -t overlay overlay -o lowerdir=/etc,upperdir=/dev/shm/up,workdir=/dev/shm/work /etc`);
  await apply(planOf({ ports: [22, 2222, 5432] }));
  t.deepEqual(
    await surprises(
      neighbor,
      [22, 2222].map((port) => ({ ...db, port, passes: true })),
    ),
    [],
  );
  const text = '1 }; flush ruleset';
  for (const wrong of [
    { id: text },
    { ports: [text] },
    { users: [text] },
    { sources: [text] },
    { places: [{ address: `fe80::1%${text}`, port: 1 }] },
  ]) {
    t.regex((await ask(planOf(wrong))).error, /numbers and addresses/);
  }
  t.regex((await link()(emptyPlan)).error, /another host/);
  t.regex((await ask(emptyPlan, { kernelId: 'other' })).error, /another network namespace/);
  t.regex((await machine.run(argv)).stderr, /another guard listens/);
  t.regex(
    (await machine.run(['env', 'PATH=/none', ...argv])).stderr,
    /nft is not in PATH; install the package nftables/,
  );
  t.regex((await machine.run(['setpriv', '--bounding-set=-all', ...argv])).stderr, /needs CAP_NET_ADMIN/);
  await expect(false);
});

test('a plan that cannot be saved applies, says so, and outlives the guard', async (t) => {
  const { apply, ask, data, expect, guard, machine, start } = await arrange(t);
  await echo(machine, [5432]);
  await apply(planOf({ sources: ['10.1.0.2'] }));
  mkdirSync(join(data, 'plan.json.tmp'));
  t.regex((await ask(planOf({}))).problem, /cannot save the plan/);
  await guard.end('SIGTERM');
  const next = await start();
  await expect(false);
  rmSync(join(data, 'plan.json.tmp'), { recursive: true });
  await eventually('it is saved', async () => (await next.ask()).problem === undefined);
});

test('a flood from many addresses fills only the notes of its own door, and writes no log', async (t) => {
  const { apply, ask, guard, neighbor } = await arrange(t);
  await apply(planOf({}, { id: 2, ports: [7000] }));
  await neighbor.shell('ip route add local 10.7.0.0/16 dev lo');
  const log = guard.output();
  const flood = Array.from({ length: 600 }, (_, at) => ({
    ...db,
    from: `10.7.${at >> 7}.${(at & 127) + 1}`,
    passes: false,
  }));
  await surprises(neighbor, [...flood, { ...db, port: 7000, passes: false }]);
  const { knocks } = await ask();
  t.is(knocks.length, 130);
  t.like(
    knocks.find(({ sender }) => sender === undefined),
    { door: 1 },
  );
  t.like(
    knocks.find((knock) => knock.door === 2),
    { sender: '10.1.0.2' },
  );
  t.is(guard.output(), log);
});
