// What intentions must do on a machine with a container engine and a firewall. Three services are enforced:
// `web` in a container, `db` behind a port redirect, and `front`, which root opens and www-data serves.

import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { eventually } from '../harness/eventually.ts';
import { guestAddress, outsideAddress } from './guest.ts';
import { boxImage } from './promises.ts';
import type { Site, Step } from './site.ts';

export interface Machine {
  readonly engine: 'docker' | 'podman';
  /** Opens the TCP ports 80 and 5432, redirects 8432 to 5432, and lets the outside route to containers. For good. */
  readonly firewall: string;
  readonly reload: string;
  /** Ways to `web` that only this engine has. */
  readonly furtherWays?: readonly string[];
}

/** The URLs at which each client gets an answer. */
type Verdicts = Record<string, readonly string[]>;

const services = ['web', 'db', 'front'];
const [alias, containerAddress, macvlanAddress] = ['10.77.0.3', '172.30.0.10', '10.77.0.130'];
export const guestIpv6 = 'fd77::2';
/** The core node's own address is a stranger too, but its SYN passes. */
const [stranger, strangerIpv6] = ['10.77.0.66', 'fd77::66'];
const [web, db, front] = [`${guestAddress}:8080`, `${guestAddress}:5432`, `${guestAddress}:80`];
const uplink = '$(ls /sys/class/net | grep ^en)';
const furtherAddresses = `ip address replace ${alias}/24 dev ${uplink}; ip address replace ${guestIpv6}/64 dev ${uplink} nodad`;
const httpd = 'localhost/box busybox httpd -f -h /www';
const patience = '--timeout 120s';
/** For the units and containers of an emulated machine to come back. */
const recoveryMs = 5 * 60_000;

function unit(name: string, settings: string): string {
  return `printf '[Service]\\n${settings}\\n[Install]\\nWantedBy=multi-user.target\\n' > /etc/systemd/system/${name}.service
    systemctl enable --now ${name}`;
}

/** Tries all ways at once, and prints a line with the status of each. */
function tries(ways: readonly string[], flags = '-m 15'): string {
  const urls = ways.map((way) => `'http://${way}/'`).join(' ');
  return `curl -sgZ --parallel-immediate --noproxy '*' ${flags} -w '\\n%{http_code} %{url}\\n' ${urls} || true`;
}

/** The ways that have answered. Throws unless each was tried, so that a broken client does not pass for a refused one. */
function answered(ways: readonly string[], output: string): string[] {
  const statusOf = (way: string) => output.split('\n').find((line) => line.endsWith(` http://${way}/`));
  if (!ways.every(statusOf)) throw new Error(`not all of ${ways.join(', ')} were tried:\n${output}`);
  return ways.filter((way) => !statusOf(way)!.startsWith('000'));
}

export function keepsIntentions(step: Step, { engine, firewall, furtherWays = [], reload }: Machine): void {
  const atMachine = [web, `${guestAddress}:8081`, `${alias}:8080`, db, `${guestAddress}:8432`, `${alias}:5432`, front];
  const overIpv4 = [...atMachine, `${containerAddress}:80`];
  const overIpv6 = [`[${guestIpv6}]:5432`, ...furtherWays];
  const ofUsers = [web, db, '127.0.0.1:5432', `${containerAddress}:80`];
  const outsiders = { [stranger]: overIpv4, [outsideAddress]: overIpv4, [strangerIpv6]: overIpv6 };
  const as = (user: string): string => `setpriv --reuid ${user} --regid nogroup --clear-groups`;
  const insiders: Record<string, readonly [prefix: string, ways: readonly string[]]> = {
    alice: [as('alice'), ofUsers],
    mallory: [as('mallory'), [...ofUsers, front]],
    'www-data': [as('www-data'), [front, '127.0.0.1:80', db]],
    worker: [`${engine} exec worker`, [web, db]],
    other: [`${engine} exec other`, [web, db, front]],
  };
  const open: Verdicts = {
    ...outsiders,
    ...Object.fromEntries(Object.entries(insiders).map(([name, [, ways]]) => [name, ways])),
  };
  const enforced: Verdicts = {
    ...Object.fromEntries(Object.keys(open).map((name) => [name, []])),
    alice: ofUsers,
    'www-data': [front, '127.0.0.1:80'],
    worker: [web, db],
  };

  async function verdicts({ guest }: Site): Promise<Verdicts> {
    const seen: Verdicts = {};
    await guest.shell(furtherAddresses);
    const fromOutside = Object.entries(outsiders).map(async ([source, ways]) => {
      seen[source] = answered(ways, await guest.outside.shell(tries(ways, `-m 15 --interface ${source}`)));
    });
    await Promise.all(fromOutside);
    for (const [name, [prefix, ways]] of Object.entries(insiders)) {
      seen[name] = answered(ways, await guest.shell(`${prefix} ${tries(ways)}`));
    }
    return seen;
  }

  /** Only allowed callers may need time. Verdicts that admit anybody else are returned at once. */
  async function settled(site: Site, expected: Verdicts): Promise<Verdicts> {
    for (const endMs = Date.now() + recoveryMs; ;) {
      const seen = await verdicts(site);
      const isOpen = Object.entries(seen).some(([name, ways]) => ways.some((way) => !expected[name]!.includes(way)));
      if (isOpen || isDeepStrictEqual(seen, expected) || Date.now() > endMs) return seen;
    }
  }

  /** The command fails if what it observes differs from what it expects. */
  async function verify(site: Site): Promise<string> {
    let output = '';
    for (const service of services) output += await site.admin(`intention verify ${service}`);
    return output;
  }

  step('the host and the guard run, and three services register', async (t, site) => {
    const { guest } = site;
    await guest.outside.shell(`ip address add ${stranger}/24 dev lan; ip address add ${strangerIpv6}/64 dev lan nodad
      ip route add ${containerAddress} via ${guestAddress}`);
    await guest.shell(`apt install -y ./rollcall.deb nftables; useradd alice; useradd mallory; useradd db
      echo ROLLCALL_HOST_CALLERS=billing=alice >> /etc/rollcall/rollcall-host.env
      echo '{service: db, port: 5432, checks: []}' > /etc/rollcall/services/db.yaml
      echo '{service: front, port: 80, checks: []}' > /etc/rollcall/services/front.yaml
      systemctl enable --now rollcall-guard
      ${firewall}`);
    await site.join();
    await site.follow(engine === 'docker' ? 'guides/containers' : 'reference/containers: Podman');
    const run = `${engine} run -d --restart always --stop-signal KILL`;
    await guest.shell(`${boxImage(engine)}
      ${unit('db', 'User=db\\nExecStart=busybox httpd -f -p 5432 -h /srv/www')}
      ${unit('front', 'ExecStart=busybox httpd -f -p 80 -u www-data -h /srv/www')}
      ${engine} network create --subnet ${containerAddress.replace(/\d+$/, '0/24')} apps
      ${run} --name web --network apps --ip ${containerAddress} -p 8080:80 -p 8081:80 -e SERVICE_NAME=web ${httpd}
      ${run} --name worker -e SERVICE_NAME=worker localhost/box busybox sleep 1d
      ${run} --name other -e SERVICE_NAME=other localhost/box busybox sleep 1d`);
    for (const service of services) await site.admin(`service wait ${service} ${patience}`);
    t.is(await guest.shell('ps -o user= -p $(systemctl show --value --property=MainPID rollcall-host)'), 'rollcall');
  });

  step('without intentions, everybody gets in at every way', async (t, site) => {
    t.deepEqual(await settled(site, open), open);
  });

  step(
    "once they are enforced, only the allowed user, the allowed container and a server's own user do",
    async (t, site) => {
      for (const pair of ['billing web', 'worker web', 'billing db', 'worker db', 'billing front']) {
        await site.admin(`intention allow ${pair} ${patience}`);
      }
      for (const service of services) t.log(await site.admin(`intention mode ${service} enforce ${patience}`));
      t.deepEqual(await verdicts(site), enforced);
      t.log(await verify(site));
    },
  );

  step('the outside gets in at every way while it is listed', async (t, site) => {
    const change = async (verb: string): Promise<void> => {
      for (const service of services) {
        for (const network of ['10.77.0.0/31', stranger, strangerIpv6]) {
          await site.admin(`intention ${verb} ${network} ${service} ${patience}`);
        }
      }
    };
    await change('allow');
    t.deepEqual(await verdicts(site), { ...enforced, ...outsiders });
    t.log(await verify(site));
    await change('revoke');
    t.deepEqual(await verdicts(site), enforced);
  });

  step('an allowed container gets in until it has stopped', async (t, { guest }) => {
    // The agent lists the containers every 30 s, so it does that during these calls.
    const calls = `for call in $(seq 20); do curl -fsS -m 15 http://${db}/; sleep 2; done; exit`;
    await guest.shell(`${engine} run -d --name leaver -e SERVICE_NAME=worker localhost/box \\
      busybox sh -c 'finish() { ${calls}; }; trap finish TERM; while sleep 1; do :; done'`);
    await guest.soon(`${engine} exec leaver curl -fsS -m 5 http://${db}/`);
    const output = await guest.shell(`${engine} stop -t 400 leaver > /dev/null; ${engine} logs leaver 2>&1`);
    t.deepEqual(output.split('\n'), Array(20).fill('hello'));
  });

  step('enforce fails for as long as a container is in a macvlan network', async (t, site) => {
    const { guest } = site;
    // In the machine's own subnet, the container answers through the macvlan, so a check of its published port fails.
    await guest.shell(`${engine} network create -d macvlan -o parent=${uplink} --subnet 10.77.0.0/24 lan
      ${engine} run -d --name vault --network apps -p 8200:80 -e SERVICE_NAME=vault -e SERVICE_CHECK_TCP=false ${httpd}
      ${engine} network connect --ip ${macvlanAddress} lan vault`);
    await site.admin(`service wait vault ${patience}`);
    await site.admin(`intention allow billing vault ${patience}`);
    const ways = [`${macvlanAddress}:80`];
    t.deepEqual(answered(ways, await guest.outside.shell(tries(ways))), ways);
    const enforce = `intention mode vault enforce ${patience}`;
    await t.throwsAsync(site.admin(enforce), { message: /container vault is in the macvlan network "lan"/ });
    await guest.shell(`${engine} network disconnect lan vault`);
    await eventually(
      'the end of the gap',
      async () => !/macvlan/.test(await site.admin('intention show vault')),
      recoveryMs,
    );
    await site.admin(enforce);
    await guest.shell(`${engine} kill vault`);
  });

  step('the verdicts survive a reload of the firewall, and a saved copy of the table loads', async (t, site) => {
    await site.guest.shell('nft list table inet rollcall_guard > saved; unshare --net nft -f saved');
    await site.guest.shell(reload);
    t.deepEqual(await settled(site, enforced), enforced);
  });

  step('a stranger stays out during a reboot, and all verdicts are the same after it', async (t, site) => {
    const { guest } = site;
    // The address of a container is guarded only once the agent has seen it start, so it is left out here.
    const leaks: string[] = [];
    let isBack = false;
    const watch = async (): Promise<void> => {
      for (const endMs = Date.now() + 4 * recoveryMs; !isBack && Date.now() < endMs; await sleep(500)) {
        leaks.push(...answered(atMachine, await guest.outside.shell(tries(atMachine, `-m 2 --interface ${stranger}`))));
      }
    };
    const reboot = async (): Promise<void> => {
      await guest.reboot();
      for (const name of ['web', 'worker', 'other']) await guest.soon(`${engine} exec ${name} busybox true`);
      for (const service of services) await site.admin(`service wait ${service} ${patience}`);
    };
    await Promise.all([watch(), reboot().finally(() => (isBack = true))]);
    t.deepEqual(leaks, []);
    t.deepEqual(await settled(site, enforced), enforced);
    t.log(await verify(site));
    t.is(await guest.shell('systemctl --failed --no-legend'), '');
  });

  step('every way is still there, as the end of the intentions shows', async (t, site) => {
    for (const service of services) await site.admin(`intention mode ${service} log ${patience}`);
    t.deepEqual(await verdicts(site), open);
  });
}
