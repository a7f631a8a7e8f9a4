// Follows the pages of the manual that need several machines, with real processes. The commands
// come from the pages, and each must run in a test or be listed in `notRun`. What a page says in
// prose is done by the test's own commands. guide-machine.ts translates paths, addresses and systemctl.

import { appendFileSync, readdirSync, writeFileSync } from 'node:fs';
import type { ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { missingTools, testUnless } from '../harness/tools.ts';
import { isShownAs } from './console-session.ts';
import type { Block, Command } from './guide-blocks.ts';
import { type GuideMachine, guideNetwork } from './guide-machine.ts';
import { notRun, sections } from './guide-sections.ts';

const done = new Set<Command>();
const settings = '/etc/rollcall/rollcall.env';

/** Declares a test that must run every command of these sections. It gets their blocks. */
function guideTest<Name extends string>(
  title: string,
  headings: Record<Name, string>,
  body: (t: ExecutionContext, blocks: Record<Name, Block[]>) => Promise<void>,
): void {
  const entries = Object.entries<string>(headings);
  const obstacle = process.platform === 'linux' ? missingTools('dig') : 'only Linux has 127.0.0.2';
  testUnless(obstacle)(title, async (t) => {
    t.timeout(600_000);
    const own = entries.map(([name, heading]) => [name, sections.get(heading) ?? []] as const);
    await body(t, Object.fromEntries(own) as Record<Name, Block[]>);
    const left = own.flatMap(([, blocks]) => blocks.flat()).filter((command) => !done.has(command));
    t.deepEqual(left, [], 'run these commands of the guide');
  });
}

interface Reader {
  /** What the reader types in place of a text of the page. */
  readonly fill?: Record<string, string>;
  /** Repeat a command that fails, as a reader would while the cluster settles. */
  readonly retry?: boolean;
}

/** Ids differ in each cluster, and so does the order of members. Only a terminal gets the question. */
function comparable(output: string): string {
  return output
    .replace(/\b[0-9a-f]{12,16}\b/g, 'ID')
    .replace(/(?<=INITIAL_CLUSTER=")[^"]*/, (members) => members.split(',').sort().join())
    .replace(/.*yes or no\.\nyes\n/, '');
}

/** Runs a block, compares the output with what the page shows, and returns it for each command. */
async function follow(machine: GuideMachine, block: Block | undefined, { fill = {}, retry }: Reader = {}) {
  if (block === undefined) throw new Error('the guide has fewer blocks than the test expects');
  const outputs: string[] = [];
  for (const command of block) {
    done.add(command);
    if (notRun.has(command.text)) continue;
    const typed = command.output.includes('Type yes or no.') ? `${command.text} --yes` : command.text;
    const text = Object.entries(fill).reduce((line, [from, to]) => line.split(from).join(to), typed);
    const printed = await (retry ? eventually(text, () => machine.run(text)) : machine.run(text));
    const shown = machine.local(command.output);
    if (shown !== '' && !isShownAs(comparable(printed), comparable(shown))) {
      throw new Error(`${text}\nprints:\n${printed}\nnot:\n${shown}`);
    }
    outputs.push(printed.trim());
  }
  return outputs;
}

async function prints(machine: GuideMachine, command: string, expected: RegExp): Promise<string> {
  let printed = '';
  return eventually(
    () => `${machine.name}$ ${command}\nshould match ${expected}, but prints:\n${printed}`,
    async () => {
      printed = await machine.run(command);
      return expected.test(printed) && printed;
    },
  );
}

/** The last column of `member list` says whether the member is a learner. */
const hasVoters = (machine: GuideMachine, count: number): Promise<string> =>
  prints(machine, 'rollcall member list', new RegExp(`^(.*, started, .*, false\\n){${count}}$`));

const idOf = (members: string, name: string): string => new RegExp(`^(\\w+), \\w+, ${name},`, 'm').exec(members)![1]!;

function define(host: GuideMachine, service: string): void {
  writeFileSync(host.local(`/etc/rollcall/services/${service}.yaml`), `service: ${service}\nport: 8080\nchecks: []\n`);
}

const resolves = (client: GuideMachine, service: string, host: GuideMachine): Promise<string> =>
  prints(
    client,
    `dig @127.0.0.1 -p 8600 +short ${service}.service.rollcall.internal`,
    new RegExp(`^${host.local(host.address)}\\n$`),
  );

const writesKey = async (host: GuideMachine): Promise<boolean> =>
  (await fetch(host.local(`http://127.0.0.1:8500/v1/kv/${host.name}`), { method: 'PUT', body: 'a' })).ok;

const onEach = <T>(machines: readonly GuideMachine[], act: (machine: GuideMachine) => Promise<T>): Promise<T[]> =>
  Promise.all(machines.map(act));

guideTest(
  'five hosts form a secure cluster, which gets deleted keys back and survives the loss of all core nodes',
  {
    start: 'guides/cluster',
    backup: 'guides/backup',
    keep: 'reference/backup: Daily backups without the package',
    online: 'runbooks/restore-keys',
    lost: 'runbooks/restore-cluster',
  },
  async (t, { start, backup, keep, online, lost }) => {
    const machine = await guideNetwork(t);
    const [first, ...others] = [machine('core-1', 1), machine('core-2', 2), machine('core-3', 3)] as const;
    const [host4, host5] = [machine('host-4', 4), machine('host-5', 5)];

    const [found, joinCore, joinHost, forward, check] = start;
    const [coreToken, hostToken] = (await follow(first, found)).slice(-2);
    const fill = { 'rollcall1.core.…': coreToken!, 'rollcall1.host.…': hostToken! };
    await onEach(others, (core) => follow(core, joinCore, { fill }));
    await onEach([host4, host5], (host) => follow(host, joinHost, { fill }));
    await follow(host5, forward);
    define(host4, 'web');
    await onEach([first, ...others, host4, host5], (host) => resolves(host, 'web', host4));
    await onEach([first, ...others, host4, host5], (host) => eventually('a key is written', () => writesKey(host)));
    await hasVoters(first, 3);
    await follow(first, check);

    const keys = ['gone/1', 'gone/2', 'changed', 'same/1', 'same/2', 'same/3'];
    await Promise.all(keys.map((key) => first.run(`rollcall put /config/${key} saved`)));
    for (const block of backup) await follow(first, block);
    t.not(readdirSync(first.local('/var/lib/rollcall-backups')).length, 0);
    await follow(first, keep[0], { fill: { DIR: '/var/backups/' } });

    await first.run('rollcall del --prefix /config/gone/');
    await first.run('rollcall put /config/changed later');
    await first.run('rollcall put /config/draft later');
    for (const block of online) await follow(first, block);
    t.is(await first.run('rollcall get --prefix /config/ --print-value-only'), 'saved\n'.repeat(keys.length));

    const [stop, restore, forget, tidy, rejoin, verify] = lost;
    await first.run('rollcall put /config/changed later');
    await follow(others[0], stop);
    await onEach([first, others[1]], (core) => core.reinstall());
    await follow(first, restore);
    for (const { name } of [first, others[1]]) await follow(first, forget, { fill: { NAME: name } });
    const newToken = (await follow(first, tidy)).at(-1)!;
    await onEach(others, (core) => follow(core, rejoin, { fill: { 'rollcall1.core.…': newToken } }));
    await hasVoters(first, 3);
    t.is(await others[1].run('rollcall get /config/changed --print-value-only'), 'saved\n');
    define(host5, 'api');
    await onEach([first, ...others, host4], (host) => resolves(host, 'api', host5));
    await follow(first, verify, { retry: true });
  },
);

guideTest(
  'machines join with tokens, get rights and users, and are replaced or removed',
  {
    tokens: 'reference/joining: Join tokens',
    ephemeral: 'reference/joining: Autoscaling and machine images',
    rights: 'reference/joining: What a host may do',
    remove: 'reference/joining: Remove a host',
    client: 'reference/security: Commands, programs and monitoring',
    rotate: 'reference/certificates: Certificates and the CA',
    users: 'reference/security: Users and roles',
    replace: 'runbooks/replace-core-node',
  },
  async (t, { tokens, ephemeral, rights, remove, client, rotate, users, replace }) => {
    const machine = await guideNetwork(t);
    const [first, second, third] = [machine('core-1', 1), machine('core-2', 2), machine('core-3', 3)];
    const [host, successor] = [machine('host-4', 4), machine('new', 7)];
    /** Runs each command on the machine of its prompt. TOKEN is what the command before has printed. */
    const session = async (block: Block): Promise<void> => {
      let TOKEN = '';
      for (const command of block) {
        const at = [first, second, host].find(({ name }) => name === command.machine)!;
        const DIR = `/var/lib/rollcall/${at === host ? 'agent' : 'server'}`;
        TOKEN = (await follow(at, [command], { fill: { DIR, TOKEN } }))[0]!;
      }
    };
    const register = async (Name: string): Promise<number> => {
      const url = host.local('http://127.0.0.1:8500/v1/agent/service/register');
      return (await fetch(url, { method: 'PUT', body: JSON.stringify({ Name, Port: 80 }) })).status;
    };

    await session(tokens[0]!);
    const token = (await first.run('rollcall join-token create --core')).trim();
    await third.run(`rollcall server --data-dir /var/lib/rollcall/server --join ${token}`);
    await hasVoters(first, 3);
    const [list, revoke] = tokens[1]!;
    const ID = /^[0-9a-f]{12}\b/m.exec((await follow(first, [list!]))[0]!)![0];
    await follow(first, [revoke!], { fill: { ID } });
    t.regex(await first.run('rollcall join-token list'), new RegExp(`^${ID} .* revoked `, 'm'));

    await follow(first, ephemeral[0]);

    await eventually('the host may not register db', async () => (await register('db')) === 403);
    await follow(first, rights[0]);
    await eventually('the host may register db', async () => (await register('db')) === 200);
    await resolves(host, 'db', host);
    await follow(first, rights[1]);
    const body = JSON.stringify({ Node: 'rds-1', Address: '127.0.0.1', Service: { Service: 'db' } });
    const external = host.local('http://127.0.0.1:8500/v1/catalog/register');
    await eventually('the host may register rds-1', async () => (await fetch(external, { method: 'PUT', body })).ok);

    await follow(first, users[0], { fill: { 'add alice': "add alice <<< $'secret\\nsecret'" } });
    for (const block of client) await follow(first, block);
    const tls = '/var/lib/rollcall/server/tls';
    const asAlice = `rollcall --cert ${tls}/alice/cert.pem --key ${tls}/alice/key.pem`;
    await t.notThrowsAsync(first.run(`${asAlice} get /services/a`));
    await t.throwsAsync(first.run(`${asAlice} put /services/a b`), { message: /permission denied/ });

    await follow(first, rotate[0]);
    await second.process('server').end('SIGKILL');
    const [coreToken] = await follow(first, replace[0], { retry: true });
    await follow(successor, replace[1], { fill: { 'rollcall1.core.…': coreToken! } });
    t.regex(await hasVoters(first, 3), new RegExp(`core-2, https://${successor.local(successor.address)}:2380`));
    await follow(first, replace[2], { retry: true });

    await t.throwsAsync(follow(first, remove[0]), { message: /host-4 is running.*--force/ });
    await follow(first, remove[0], { fill: { 'forget host-4': 'forget --force host-4' } });
    t.notRegex(await first.run('rollcall node list'), /host-4/);

    await host.process('host').end('SIGTERM');
    const [reset] = await follow(host, ephemeral[1], { fill: { reset: 'reset --data-dir /var/lib/rollcall/agent' } });
    t.regex(reset!, /^Deleted .*\/tls\./);
  },
);

guideTest(
  'an open cluster is restored, replaces and moves a member, and recovers from the loss of its majority',
  {
    start: "reference/etcd-cluster: A cluster with etcd's flags",
    status: 'reference/outages: Outages',
    lost: 'runbooks/restore-by-hand',
    replace: 'runbooks/replace-member-by-hand',
    move: 'reference/outages: Move a member',
    majority: 'runbooks/lost-majority',
  },
  async (t, { start, status, lost, replace, move, majority }) => {
    const machine = await guideNetwork(t);
    const cores = [machine('core-1', 1), machine('core-2', 2), machine('core-3', 3)] as const;
    const [first, second, third] = cores;
    const [host, target] = [machine('host-4', 4), machine('core-3', 6)];
    /** Puts in the machine's own name and address, except in the list of all members. */
    const asItself = ({ name, address }: GuideMachine): Reader => ({
      fill: {
        'NAME=core-1': `NAME=${name}`,
        '--name core-1': `--name ${name}`,
        'URLS=http://10.0.0.1': `URLS=http://${address}`,
        'urls http://10.0.0.1': `urls http://${address}`,
      },
    });

    const [endpoints, member, startCore, health, startHost] = start;
    await onEach([...cores, host], (each) => follow(each, endpoints));
    await onEach(cores, (core) => follow(core, member, asItself(core)));
    await onEach(cores, (core) => follow(core, startCore));
    await hasVoters(first, 3);
    await follow(first, health, { retry: true });
    await follow(host, startHost);
    t.is((await follow(first, status[0]))[0]!.match(/:2379/g)?.length, 3);

    await first.run('rollcall put kept saved');
    await first.run('rollcall snapshot save /var/backups/rollcall.db');
    await first.run('rollcall put kept later');
    for (const core of [second, third]) await core.run(`cp ../1/var/backups/rollcall.db /var/backups/`);
    await onEach(cores, (core) => follow(core, lost[0]));
    await onEach(cores, (core) => follow(core, lost[1], asItself(core)));
    await onEach(cores, (core) => prints(core, 'rollcall get kept --print-value-only', /^saved\n$/));
    define(host, 'web');
    await prints(first, 'rollcall service resolve web', /:8080/);

    const members = await hasVoters(first, 3);
    await second.process('server').end('SIGKILL');
    const fill = { ee274cacce804b21: idOf(members, 'core-2') };
    const added = (await follow(first, replace[0], { fill, retry: true }))[1]!;
    await second.run(`sed -i -E '/^ROLLCALL_(NAME|INITIAL_CLUSTER|INITIAL_ADVERTISE_PEER_URLS)=/d' ${settings}`);
    appendFileSync(second.local(settings), `${added.match(/^ETCD_.*/gm)!.join('\n')}\n`);
    await second.run('mv /var/lib/rollcall/server /var/lib/rollcall/server.lost');
    await second.run('systemctl start rollcall-server');
    await follow(first, replace[1], { fill: { '996163fc3034791a': /Member +(\w+)/.exec(added)![1]! }, retry: true });
    await hasVoters(first, 3);

    await follow(first, move[0], { fill: { ID: idOf(members, 'core-3') }, retry: true });
    await third.run('systemctl stop rollcall-server');
    await target.run('cp -r ../3/var/lib/rollcall/server /var/lib/rollcall/');
    await target.run(`sed /_URLS=/s/10.0.0.3/10.0.0.6/ ../3${settings} > ${settings}`);
    await target.run('systemctl start rollcall-server');
    await prints(target, 'rollcall get kept --print-value-only', /^saved\n$/);

    const [compare, stop, force, restart, check] = majority;
    await onEach([second, target], (core) => core.process('server').end('SIGKILL'));
    t.regex((await follow(first, compare))[0]!, /RAFT INDEX/);
    t.is(await first.run('rollcall get --consistency=s kept --print-value-only'), 'saved\n');
    await follow(first, stop);
    await follow(first, force);
    const forced = first.process('server');
    await follow(first, restart);
    t.regex(forced.output(), /starting a new cluster with only this member/);
    await hasVoters(first, 1);
    await follow(first, check);
    define(host, 'api');
    await prints(first, 'rollcall service resolve api', /:8080/);
  },
);

guideTest('a secure cluster moves a member, and recovers from the loss of its majority', {}, async (t) => {
  const machine = await guideNetwork(t);
  const [first, second, target] = [machine('core-1', 1), machine('core-2', 2), machine('core-2', 6)];
  const [found, joinCore] = sections.get('guides/cluster')!;
  const [move] = sections.get('reference/outages: Move a member')!;
  const [compare, stop, force, restart] = sections.get('runbooks/lost-majority')!;
  const [coreToken] = (await follow(first, found)).slice(-2);
  const join = { fill: { 'rollcall1.core.…': coreToken!, ' rollcall-backup.timer rollcall-host': '' } };
  const third = machine('core-3', 3);
  await onEach([second, third], (core) => follow(core, joinCore, join));
  const members = await hasVoters(first, 3);

  await follow(first, move, { fill: { ID: idOf(members, 'core-2'), 'http:': 'https:' }, retry: true });
  await second.run('systemctl stop rollcall-server');
  await target.run('cp -r ../2/var/lib/rollcall/server /var/lib/rollcall/');
  await target.run(`cp ../2${settings} ${settings}`);
  await target.run(`echo ROLLCALL_ADDRESS=10.0.0.6 >> ${settings}`);
  await target.run('systemctl start rollcall-server');
  await prints(first, 'rollcall endpoint --cluster health', /\.6:2379 is healthy/);

  await onEach([target, third], (core) => core.process('server').end('SIGKILL'));
  // Here the command asks all members, so it also reports the lost ones.
  await t.throwsAsync(follow(first, compare), { message: /RAFT INDEX/ });
  for (const step of [stop, force, restart]) await follow(first, step);
  await hasVoters(first, 1);
  const token = (await first.run('rollcall join-token create --core')).trim();
  await machine('core-2', 7).run(`rollcall server --data-dir /var/lib/rollcall/server --join ${token}`);
  await hasVoters(first, 2);
});

guideTest(
  'machines of an image join and leave, and a clone becomes a host of its own',
  { images: 'guides/images', cloned: 'runbooks/cloned-machine' },
  async (t, { images: [create, boot, check], cloned: [repair] }) => {
    const machine = await guideNetwork(t);
    const [core, first, second] = [machine('core-1', 1), machine('web-a', 4), machine('web-b', 5)];
    const clone = machine('web-c', 6);
    await core.run('rollcall server --init --data-dir /var/lib/rollcall/server');

    const [token] = await follow(core, create);
    await onEach([first, second], (host) => follow(host, boot, { fill: { 'rollcall1.host.…': token! } }));
    await prints(core, 'rollcall node list', /web-a .*\nweb-b /);
    await follow(core, check);

    await clone.run('cp -r ../4/var/lib/rollcall/agent /var/lib/rollcall/');
    await clone.run(`cp ../4${settings} ${settings}`);
    await follow(clone, repair, { fill: { reset: 'reset --data-dir /var/lib/rollcall/agent' } });
    await second.process('host').end('SIGINT');
    await prints(core, 'rollcall node list', /^NODE .*\nweb-a .* up .*\nweb-c .* up .*\n$/);
  },
);

guideTest(
  'a host that has joined with a leaked token is found and removed',
  { leak: 'runbooks/leaked-join-token' },
  async (t, { leak: [revoke, search, compare, forget, history, check] }) => {
    const machine = await guideNetwork(t);
    const [core, own, unwanted] = [machine('core-1', 1), machine('host-4', 4), machine('unknown-1', 66)];
    await core.run('rollcall server --init --data-dir /var/lib/rollcall/server');
    const { token, id } = JSON.parse(await core.run('rollcall join-token create --kv -w json'));
    for (const host of [own, unwanted]) {
      define(host, 'web');
      await host.run(
        `rollcall host --join ${token} --data-dir /var/lib/rollcall/agent --config-dir /etc/rollcall/services`,
      );
    }
    await prints(core, 'rollcall service history web', /unknown-1/);

    await follow(core, revoke, { fill: { 'rollcall1.host.…': token } });
    await follow(core, search, { fill: { '4c51998ecb15': id } });
    for (const listed of await follow(core, compare)) t.regex(listed, /^unknown-1 /m);
    for (const block of [forget, history, check]) await follow(core, block);

    await resolves(own, 'web', own);
    await t.throwsAsync(unwanted.run('rollcall get /rollcall/nodes/host-4 --dial-timeout 2s --command-timeout 2s'));
  },
);

guideTest(
  'a host and a core node are uninstalled, and leave nothing failed',
  { uninstall: 'guides/uninstall' },
  async (t, { uninstall: [drain, remove, forget, retire, purge, check] }) => {
    const machine = await guideNetwork(t);
    const [first, third, host] = [machine('core-1', 1), machine('core-3', 3), machine('host-4', 4)];
    const [found, joinCore, joinHost] = sections.get('guides/cluster')!;
    const [coreToken, hostToken] = (await follow(first, found, { fill: { '--uses 2': '--uses 3' } })).slice(-2);
    const fill = { 'rollcall1.core.…': coreToken!, 'rollcall1.host.…': hostToken! };
    for (const core of [machine('core-2', 2), third, machine('core-7', 7)]) await follow(core, joinCore, { fill });
    await follow(host, joinHost, { fill });
    const members = await hasVoters(first, 4);
    const removeHost = async (each: GuideMachine): Promise<void> => {
      await follow(first, drain, { fill: { 'host-4': each.name } });
      await follow(each, remove);
      await each.process('host').end('SIGINT');
      await follow(first, forget, { fill: { 'host-4': each.name } });
      await follow(each, purge);
    };

    await removeHost(host);
    await follow(first, retire, { fill: { '80db3beb9db301a2': idOf(members, 'core-3') }, retry: true });
    await removeHost(third);

    await follow(first, check);
    t.notRegex(await first.run('rollcall access list'), /host-4|core-3/);
  },
);

guideTest(
  'prepared secrets found a cluster and let a host join',
  { prepare: 'reference/joining: Create tokens before the cluster runs' },
  async (t, { prepare }) => {
    const core = (await guideNetwork(t))('core-1', 1);

    await follow(core, prepare[0]);
    await core.run('rollcall server --init --init-dir secrets --data-dir /var/lib/rollcall/server');
    await core.run('rollcall host --join-file secrets/host.token --data-dir /var/lib/rollcall/agent');

    await prints(core, 'rollcall node list', /core-1/);
  },
);

guideTest(
  'a core node serves on a Unix socket',
  { socket: 'reference/local-ports: Unix sockets' },
  async (t, { socket }) => {
    await follow((await guideNetwork(t))('core-1', 1), socket[0]);
  },
);
