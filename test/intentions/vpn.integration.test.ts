// Follows docs/guides/security-review.md on three machines with wireguard-go, and captures the ordinary network.
// No systemd runs here, so `Site.systemctl` does what the units would do.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { blocksByHeading } from '../docs/guide-blocks.ts';
import { read } from '../docs/project-files.ts';
import { eventually } from '../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { type Running, type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { rollcall } from '../virtual/virtual-world.ts';
import { type Call, echo, isAlive, session, surprises } from './programs.ts';

const test = testUnless(missingIsolation('ss', 'curl', 'wg', 'wg-quick', 'wireguard-go', 'tcpdump'));
const page = read('docs/guides/security-review.md');
const steps = blocksByHeading(page);
const [unitFile = '', wireguardFile = ''] = Array.from(
  page.matchAll(/```text\n(\[(?:Unit|Interface)\].*?)```/gs),
  ([, it]) => it,
);
const routeCommand = /^ExecStart=(.*)/m.exec(unitFile)![1]!;

/** Machine N has 10.0.0.N and fd00::N, and 10.8.0.N on the VPN. */
class Site {
  readonly name: string;
  readonly number: number;
  readonly machine: IsolatedMachine;
  readonly directory: string;
  host: Running | undefined;
  guard!: Running;
  tunnel!: Running;
  publicKey = '';

  static async create(t: Scope, network: IsolatedMachine, name: string): Promise<Site> {
    const site = new Site(name, await IsolatedMachine.create(t), temporaryDirectory(t));
    const { machine, number } = site;
    await network.shell(`ip link add v${number} up master lan type veth peer name eth0 netns ${machine.pid}`);
    await machine.shell(`mount -t tmpfs tmpfs /run; ip link set eth0 up; ip address add 10.0.0.${number}/24 dev eth0
      ip address add fd00::${number}/64 dev eth0 nodad; ip route add default via 10.0.0.254
      for it in all eth0; do echo 0 > /proc/sys/net/ipv4/conf/$it/rp_filter; done`);
    return site;
  }

  private constructor(name: string, machine: IsolatedMachine, directory: string) {
    this.name = name;
    this.number = Number(name.at(-1));
    this.machine = machine;
    this.directory = directory;
  }

  /** The files of the guide are in the directory of this machine. */
  own(text: string): string {
    return text.replace(/\/etc\/(?:wireguard|rollcall)/g, this.directory);
  }

  /** Resolves with the output of the last command. */
  async follow(heading: string, block = 0): Promise<string> {
    let output = '';
    for (const { text } of steps.get(heading)![block]!)
      if (text.startsWith('systemctl')) await this.systemctl(text.split(' ').at(-1)!);
      else output = await this.machine.shell(this.own(text));
    return output;
  }

  async systemctl(unit: string): Promise<void> {
    const { directory, machine } = this;
    const socket = `${directory}/guard.sock`;
    if (unit === 'vpn-only') await machine.shell(routeCommand);
    else if (unit === 'rollcall-guard') {
      this.guard = machine.start([...rollcall, 'guard', `--data-dir=${directory}/guard`, `--socket=${socket}`]);
      await this.guard.waitFor('ready');
    } else if (unit === 'rollcall-host') {
      await this.host?.end('SIGTERM');
      const { variables } = readEnvironmentFile(readFileSync(join(directory, 'rollcall-host.env'), 'utf8'));
      const flags = [`--node=${this.name}`, `--data-dir=${directory}/host`, `--guard-socket=${socket}`];
      this.host = machine.start([...rollcall, 'host', ...flags, '--dns-listen=127.0.0.1:53'], variables);
      await this.host.waitFor('ready');
    } else if (unit === 'wg-quick@wg0') {
      // wg-quick would leave a daemon, which the test could not end.
      this.tunnel = machine.start(['wireguard-go', '--foreground', 'wg0']);
      await eventually('wg0', async () => (await machine.run(['wg', 'show', 'wg0'])).code === 0);
      const file = join(directory, 'wg0.conf');
      const setting = (key: string): string => new RegExp(`^${key} = (.*)`, 'm').exec(readFileSync(file, 'utf8'))![1]!;
      await machine.shell(`wg-quick strip ${file} | wg setconf wg0 /dev/stdin; ip address add ${setting('Address')} dev wg0
        ip link set wg0 up; ${setting('PostUp').replaceAll('%i', 'wg0')}`);
    } else throw new Error(`no such unit: ${unit}`);
  }

  api(path: string, flags = ''): Promise<string> {
    return this.machine.shell(`curl -sS ${flags} http://127.0.0.1:8500/${path}`);
  }

  register(fields: object): Promise<string> {
    return this.api('v1/agent/service/register', `--fail -X PUT -d '${JSON.stringify(fields)}'`);
  }
}

/** Until it is ended, it sends the marker over one lasting connection, over new ones, and in datagrams. */
async function talk({ machine }: Site, host: string, marker: string): Promise<Running> {
  const program = `const place = { host: '${host}', port: 5432 }, marker = '${marker}', ignore = () => {};
    const lasting = net.connect(place).on('error', ignore).once('data', () => console.log('ready')).resume();
    const udp = dgram.createSocket('udp4').on('error', ignore);
    setInterval(() => {
      lasting.write(marker);
      udp.send(marker, place.port, place.host, ignore);
      const socket = net.connect(place).on('error', ({ code }) => console.log(code)).on('data', () => console.log('echo'));
      socket.setTimeout(2000, () => socket.destroy()).end(marker);
    }, 100)`;
  const running = machine.start([process.execPath, '-e', program]);
  await running.waitFor('ready');
  return running;
}

/** Waits until the program has printed a match five more times. */
async function prints(running: Running, pattern: RegExp): Promise<void> {
  const from = running.stdout.length;
  await eventually(`${pattern}`, () => running.stdout.slice(from).split(pattern).length > 5);
}

const calls = (host: string, passes: boolean, more: Partial<Call> = {}): Call[] =>
  [false, true].map((isUdp) => ({ host, port: 5432, passes, isUdp, ...more }));

test('after the guide, calls pass only through the VPN, and the ordinary network shows no marker', async (t) => {
  t.timeout(600_000);
  const network = await IsolatedMachine.create(t);
  await network.shell('ip link add lan up type bridge; ip address add 10.0.0.254/24 dev lan');
  const sites = await Promise.all(['core-1', 'host-4', 'host-5'].map((name) => Site.create(t, network, name)));
  const [core, data, app] = sites as [Site, Site, Site];
  const onAll = <T>(some: readonly Site[], step: (site: Site) => Promise<T>): Promise<T[]> =>
    Promise.all(some.map(step));
  const captured = join(temporaryDirectory(t), 'lan.pcap');
  const capture = network.start(['tcpdump', '-i', 'lan', '-Z', 'root', '--immediate-mode', '-U', '-w', captured]);
  await eventually('the capture', () => capture.stderr.includes('listening'));
  const shows = (marker: string): boolean => readFileSync(captured).includes(marker);

  const server = [
    ...rollcall,
    'server',
    '--init',
    '--name=core-1',
    '--address=10.0.0.1',
    `--data-dir=${core.directory}/core`,
  ];
  await core.machine.start(server).waitFor('ready');
  const admin = readEnvironmentFile(readFileSync(join(core.directory, 'core/admin.env'), 'utf8')).variables;
  // On a host, a command asks the agent only after its dial timeout.
  const run = (words: string, { machine } = core) =>
    machine.run([...rollcall, ...words.split(' ')], machine === core.machine ? admin : { ETCDCTL_DIAL_TIMEOUT: '2s' });
  const says = async (words: string, pattern: RegExp, site = core): Promise<void> => {
    let output = '';
    await eventually(
      () => `${pattern} in:\n${output}`,
      async () => {
        output = Object.values(await run(words, site)).join('\n');
        return pattern.test(output);
      },
      60_000,
    );
  };
  const token = (await run('join-token create')).stdout.trim();
  await onAll([data, app], async (site) => {
    const callers = site === app ? 'billing' : 'batch=172.17.0.3';
    writeFileSync(
      join(site.directory, 'rollcall-host.env'),
      `ROLLCALL_JOIN=${token}\nROLLCALL_HOST_CALLERS=${callers}\n`,
    );
    for (const unit of ['rollcall-guard', 'rollcall-host']) await site.systemctl(unit);
  });
  // The port 8080 of host-4 is published by a container, and another container calls db.
  const container = await data.machine.attach('docker0', '172.17.0');
  await container.shell('ip address add 172.17.0.3/24 dev eth0');
  const firewall = `nft 'table ip nat { chain in { type nat hook prerouting priority -100; meta l4proto { tcp, udp } th dport 8080 dnat to 172.17.0.2:80; }; }'`;
  await data.machine.shell(`echo 1 > /proc/sys/net/ipv4/ip_forward; ${firewall}`);
  const [db] = await Promise.all([echo(data.machine, [5432], ['0.0.0.0', 'fd00::4']), echo(container, [80])]);
  await data.register({ Name: 'db', Port: 5432, Check: { TCP: '127.0.0.1:5432', Interval: '1s' } });
  await data.register({ Name: 'web', Port: 8080 });
  for (const service of ['db', 'web'])
    for (const words of [`allow billing ${service}`, `allow batch ${service}`, `mode ${service} enforce`])
      t.like(await run(`intention ${words} --timeout=60s`), { code: 0 });

  const name = 'db.service.rollcall.internal';
  await says('service resolve db', /10\.0\.0\.4/, app);
  await (await talk(app, name, 'MARKER-without-vpn')).end('SIGTERM');
  await eventually('the marker without the VPN', () => shows('MARKER-without-vpn'));
  const ordinary = [...calls('10.0.0.4', true), ...calls('fd00::4', true), ...calls('10.0.0.4', true, { port: 8080 })];
  t.deepEqual(await surprises(app.machine, ordinary), []);
  const places = [
    { host: '10.0.0.4', port: 5432 },
    { host: 'fd00::4', port: 5432 },
    { host: '10.0.0.4', port: 8080 },
  ];
  const former = await Promise.all(places.map((place, at) => session(app.machine, `former${at}`, place)));

  await onAll(sites, (site) => site.follow("Keep the VPN's addresses off the ordinary network"));
  await onAll(sites, async (site) => (site.publicKey = (await site.follow('Start WireGuard')).trim()));
  for (const site of sites) {
    // The guide has the file of host-4, which changes places with this machine.
    const swapped = wireguardFile.replace(/(?<=\.0\.)[145]\b|(?<=OF-)\w+-\d/g, (it) =>
      it === site.name ? 'host-4' : it === '4' ? `${site.number}` : it === `${site.number}` ? '4' : it,
    );
    const text = swapped.replace(/PUBLIC-KEY-OF-(.*)/g, (_, peer) => sites.find((it) => it.name === peer)!.publicKey);
    writeFileSync(join(site.directory, 'wg0.conf'), site.own(text), { mode: 0o600 });
  }
  // host-4 is ahead of its VPN, as after a reboot.
  await onAll([core, app], (site) => site.follow('Start WireGuard', 1));
  await onAll([data, app], (site) => site.follow('Move the services to the VPN'));
  const waiting = /waiting for an address on the interface wg0/;
  t.regex(await data.api('readyz'), waiting);
  t.regex(data.host!.output(), waiting);
  await eventually('no instance', async () => (await app.api('v1/catalog/service/db')).trim() === '[]');
  await data.follow('Start WireGuard', 1);
  await says('service resolve db', /10\.8\.0\.4/, app);
  await says('service resolve web', /10\.8\.0\.4/, app);
  const kept = await Promise.all([5432, 8080].map((port) => session(app.machine, 'kept', { host: '10.8.0.4', port })));
  t.deepEqual(await Promise.all(former.map(isAlive)), [true, true, true]);

  await onAll([data, app], (site) => site.follow('Refuse all other calls'));
  for (const { output, text } of steps.get('Check the result')!.flat()) {
    const pattern = output
      .replaceAll('.', '\\.')
      .replace(/ +/g, ' +')
      .replace(/\n?…\n?/g, '.*');
    await says(text.replace('rollcall ', ''), new RegExp(pattern, 's'), app);
  }
  await says('intention verify db', /\[fd00::4\]:5432 +refused +refused +ok/, app);
  await eventually(
    'the end of the idle connections',
    () => /ended former0/.test(db.stdout) && /ended former1/.test(db.stdout),
  );
  t.deepEqual(await Promise.all([...former, ...kept].map(isAlive)), [false, false, false, true, true]);
  const tunneled = [...calls('10.8.0.4', true), { host: '10.8.0.4', port: 8080, passes: true }];
  const refused = ordinary.map((call) => ({ ...call, passes: false }));
  t.deepEqual(await surprises(app.machine, [...tunneled, ...refused]), []);
  t.deepEqual(await surprises(core.machine, calls('10.8.0.4', false)), [], 'the intention still applies');
  t.deepEqual(await surprises(data.machine, [...calls('127.0.0.1', true), ...calls('10.0.0.4', true)]), []);
  t.deepEqual(await surprises(container, calls('172.17.0.1', true, { from: '172.17.0.3' })), []);
  await says('intention show db', /10\.0\.0\.5 \(host-5\), not through wg0/);

  // A neighbor claims the addresses of allowed callers. Its answers go elsewhere, so the receiver must say what arrives.
  const sink = data.machine.start([
    process.execPath,
    '-e',
    `dgram.createSocket('udp4', (text) => console.log('' + text)).bind(5433, () => console.log('ready'))`,
  ]);
  await Promise.all([sink.waitFor('ready'), data.register({ Name: 'db', ID: 'sink', Port: 5433 })]);
  await says('intention show db', /sink .* running +wg0/);
  const send = (machine: IsolatedMachine, text: string, from: string) =>
    machine.run([
      process.execPath,
      '-e',
      `const it = dgram.createSocket('udp4').bind(0, '${from}', () => it.send('${text}', 5433, '10.8.0.4', () => it.close()))`,
    ]);
  const forge = async (text: string): Promise<void> => {
    for (const from of ['10.8.0.5', '172.17.0.3']) await send(network, `${text} ${from}`, from);
  };
  await network.shell(
    'for it in 10.8.0.5 172.17.0.3; do ip address add $it dev lo; done; ip route add 10.8.0.4 via 10.0.0.4',
  );
  await forge('forged');
  await send(app.machine, 'genuine', '10.8.0.5');
  await sink.waitFor('genuine');
  t.true(shows('forged 10.8.0.5'));
  t.notRegex(sink.stdout, /forged/);
  await data.machine.shell(
    `${rollcall.join(' ')} guard --data-dir=${data.directory}/guard --socket=${data.directory}/guard.sock open`,
  );
  await says('intention verify db', /10\.0\.0\.4:5432 +refused +admitted +DIFFERS/, app);
  await forge('unguarded');
  await Promise.all(['10.8.0.5', '172.17.0.3'].map((from) => sink.waitFor(`unguarded ${from}`)));
  await data.machine.shell(
    `${rollcall.join(' ')} guard --data-dir=${data.directory}/guard --socket=${data.directory}/guard.sock close`,
  );
  await network.shell('for it in 10.8.0.5 172.17.0.3; do ip address del $it/32 dev lo; done; ip route del 10.8.0.4');
  await data.api('v1/agent/service/deregister/sink', '-X PUT');

  const client = await talk(app, name, 'MARKER-with-vpn');
  const hasRules = async ({ machine }: Site): Promise<boolean> =>
    (await machine.shell('nft list ruleset')).includes('iifname');
  for (let round = 0; round < 3; round++) {
    await onAll([data, app], ({ machine }) => machine.shell(`nft flush ruleset; ${firewall}`));
    await Promise.all([prints(client, /echo/), eventually('the rules', () => hasRules(data))]);
  }
  await app.tunnel.end('SIGTERM');
  await prints(client, /EHOSTUNREACH/);
  await app.machine.shell('nft flush ruleset');
  await prints(client, /EHOSTUNREACH/);
  await app.systemctl('wg-quick@wg0');
  await prints(client, /echo/);
  await data.tunnel.end('SIGTERM');
  await says('doctor', /host-4: --advertise: waiting for an address on the interface wg0/);
  t.notRegex(await app.api('v1/catalog/service/db'), /10\.0\.0\.4/);
  const isOffered = async () => (await app.api('v1/health/service/db?passing')).includes('10.8.0.4');
  await eventually('db fails', async () => !(await isOffered()));
  t.deepEqual(await surprises(app.machine, [...refused, ...calls('10.8.0.4', false)]), []);
  await data.systemctl('wg-quick@wg0');
  await eventually('db passes', isOffered);
  await prints(client, /echo/);
  await client.end('SIGTERM');

  const local = data.machine.start([
    process.execPath,
    '-e',
    `net.createServer().listen(6379, '10.0.0.4', () => console.log('ready'))`,
  ]);
  await Promise.all([local.waitFor('ready'), data.register({ Name: 'cache', Port: 6379 })]);
  await says('doctor', /host-4: cache listens only on 10\.0\.0\.4:6379, but clients connect to 10\.8\.0\.4:6379/);

  // The two gaps that the guide states. Their markers also prove that the capture has run until now.
  const unrouted = await talk(app, '10.8.0.4', 'MARKER-without-route');
  t.false(shows('MARKER-without-route'));
  t.false(shows('MARKER-with-vpn'));
  await app.machine.shell(routeCommand.replace('replace', 'delete'));
  await app.tunnel.end('SIGTERM');
  await eventually('the marker without the route', () => shows('MARKER-without-route'));
  await unrouted.end('SIGTERM');
  await data.guard.end('SIGTERM');
  await data.machine.shell('nft flush ruleset');
  const intruder = await session(app.machine, 'MARKER-without-rules', { host: '10.0.0.4', port: 5432 });
  await eventually('the marker without rules', () => shows('MARKER-without-rules'));
  await data.systemctl('rollcall-guard');
  t.false(await isAlive(intruder));
});
