// What must hold on every machine, once the guides have been followed.

import { setTimeout as sleep } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { read } from '../docs/project-files.ts';
import { foundByAll, lookups, viewOf } from './bystanders.ts';
import { type Guest, guestAddress, otherName, outsideAddress } from './guest.ts';
import type { Site, Step } from './site.ts';

const idleMs = 3 * 60_000;
export const curl = 'curl -fsS -m 30';
const urls = ['http://web.service.rollcall.internal:8080/', 'http://web.virtual.rollcall.internal/'];
const page = 'mkdir -p www; echo hello > www/index.html; touch www/healthz';

/** Runs the service `web` as a unit, and registers it with the first definition of the manual. */
export const webUnit = `${page}
  printf '[Service]\\nExecStart=busybox httpd -f -p 8080 -h /srv/www\\n[Install]\\nWantedBy=multi-user.target\\n' > /etc/systemd/system/web.service
  systemctl enable --now web
  echo '${/```yaml\n([^`]*)/.exec(read('docs/reference/registration.md'))![1]}' > /etc/rollcall/services/web.yaml`;

/** Makes the image `box`, which has the machine's curl, busybox and the page. */
export function boxImage(engine: string): string {
  return `${page}; tar ch www /usr/bin/{busybox,curl} $(ldd /usr/bin/curl | grep -o '/[^ ]*') | ${engine} import - localhost/box`;
}

/** Without netlink, each would have `nft monitor` as a child. */
export async function hearsKernel(t: ExecutionContext, { guest }: Site): Promise<void> {
  const tables = ['ip rollcall', 'inet rollcall_guard'];
  const since = `--quiet --since=@${await guest.shell('date +%s')}`;
  for (const table of tables) await guest.shell(`nft delete table ${table}`);
  for (const table of tables) await guest.soon(`nft list table ${table}`);
  t.is((await guest.run('pgrep --exact --full "nft monitor rules"')).stdout, '');
  t.notRegex(await guest.shell(`journalctl ${since} --unit=rollcall-guard --unit=rollcall-virtual`), /warn|error/i);
}

/** `client`: a command that takes URLs. */
export async function reachesWeb(t: ExecutionContext, guest: Guest, client = curl): Promise<void> {
  t.is(await guest.soon(`${client} --fail-early ${urls.join(' ')}`), 'hello\nhello');
}

export async function resolvesOthers(t: ExecutionContext, guest: Guest): Promise<void> {
  t.is((await guest.shell(`getent hosts ${otherName}`)).split(' ')[0], outsideAddress);
}

/** Compares with what `Site.rememberView` has seen. */
export async function harmsNobody(t: ExecutionContext, { guest, original }: Site): Promise<void> {
  t.deepEqual(original!.view.otherName, foundByAll(1));
  t.deepEqual(await viewOf(guest, original!.engine), original!.view);
}

/** The answer needs TCP, which Debian 12's musl lacks. `byMusl` is what that library makes of the truncated answer. */
export async function findsLargeService(t: ExecutionContext, { guest }: Site, byMusl: string): Promise<void> {
  const [file, name] = ['/etc/rollcall/services/large.yaml', 'large.service.rollcall.internal'];
  await guest.shell(`printf -- '---\n{service: large, id: large-%s, address: 10.8.1.%s, port: 80}\n' $(seq 40 | sed p) > large
    mv large ${file}`);
  await guest.soon(`[ $(getent ahostsv4 ${name} | grep -c STREAM) = 40 ]`);
  t.deepEqual(await lookups(guest, name), foundByAll(40).with(1, `musl ${byMusl}`));
  await guest.shell(`rm ${file}`);
  const small = 'web.service.rollcall.internal';
  t.deepEqual(await lookups(guest, small), foundByAll(1));
  t.is(await guest.shell(`./musl $(yes ${small} | head -50) | sort -u`), `${small}: ${guestAddress}`);
}

/** Runs the `resolver setup` of 0.7.0. */
export const olderSetup = 'dpkg-deb -x older.deb older; older/usr/bin/rollcall resolver setup';

/** Follows the changelog on a machine that 0.7.0 has set up. */
export async function repairsOlderSetup(t: ExecutionContext, site: Site): Promise<void> {
  t.regex((await site.guest.run('rollcall doctor')).stdout, /^warning +resolver: .* is of 0\.7\.0/m);
  await site.guest.shell('rollcall resolver setup');
  t.notRegex((await site.guest.run('rollcall doctor')).stdout, /of 0\.7\.0/);
  t.notRegex(await site.guest.shell('ip address'), /169\.254/);
}

interface Machine {
  /** Whether dnsmasq forwards, which empties a truncated answer. The set-up then names the old musl. */
  readonly usesDnsmasq: boolean;
  /** Commands that restart the resolver, the network and the firewall. */
  readonly restarts: readonly string[];
  /** Commands that run their arguments in a container. */
  readonly containers?: readonly string[];
}

export function keepsPromises(step: Step, { containers = [], restarts, usesDnsmasq }: Machine): void {
  const allReachWeb = async (t: ExecutionContext, guest: Guest): Promise<void> => {
    for (const prefix of ['', ...containers]) await reachesWeb(t, guest, `${prefix} ${curl}`);
    await resolvesOthers(t, guest);
  };

  step('curl reaches a service by its plain and its virtual name', (t, { guest }) => allReachWeb(t, guest));

  step('other programs see what they saw before the set-ups', harmsNobody);

  step('the resolver libraries find a service of 40 instances', async (t, site) => {
    const { stderr } = await site.guest.run('rollcall resolver setup');
    t.regex(stderr, usesDnsmasq ? /^Warning: c-ares.*musl before 1\.2\.4.*\n$/ : /^$/);
    await findsLargeService(t, site, usesDnsmasq ? 'none' : 'several');
  });

  step('the guard runs, and a saved copy of both tables loads again', async (t, site) => {
    const { guest } = site;
    await guest.shell(`systemctl enable --now rollcall-guard
      echo '{service: db, port: 5432, checks: []}' > /etc/rollcall/services/db.yaml`);
    await site.admin('service wait db --timeout 50s');
    await site.admin(`intention allow ${outsideAddress} db --timeout 50s`);
    await guest.soon('nft list table inet rollcall_guard');
    // nft cannot load what it lists of the tables that ufw and Docker make with iptables.
    await guest.shell('(nft list table ip rollcall; nft list table inet rollcall_guard) > saved');
    const tables = await guest.shell(`unshare --net sh -c 'nft -f saved && nft list tables'`);
    t.is(tables.match(/rollcall/g)?.length, 2);
  });

  step('in their sandboxes, the privileged processes get the events of the kernel', hearsKernel);

  for (const restart of restarts) {
    step(`the names survive "${restart}"`, async (t, { guest }) => {
      await guest.shell(restart);
      await guest.soon(`getent hosts ${otherName}`);
      await reachesWeb(t, guest);
    });
  }

  step('other names resolve while the host is stopped', async (t, { guest }) => {
    await guest.shell('systemctl stop rollcall-host');
    t.not((await guest.run('getent hosts 7f000002.addr.rollcall.internal')).code, 0);
    await resolvesOthers(t, guest);
  });

  step('after a reboot, the names work and no unit has failed', async (t, site) => {
    const { guest } = site;
    await guest.reboot();
    await allReachWeb(t, guest);
    await harmsNobody(t, site);
    t.is(await guest.shell('systemctl --failed --no-legend'), '');
    t.is(await guest.shell('systemctl show --value --property=NRestarts rollcall-host'), '0');
    t.regex(await guest.shell('rollcall resolver setup'), /^nothing to change/);
  });

  step('doctor finds the resolver and the virtual addresses in order', async (t, { guest }) => {
    const { stdout: findings } = await guest.run('rollcall doctor');
    t.log(findings);
    t.regex(findings, /^ok +resolver/m);
    t.regex(findings, /^ok +virtual addresses/m);
  });

  step('three idle minutes, with renewed leases, add no warning to the journal', async (t, { guest }) => {
    const since = `--quiet --since=@${Number(await guest.shell('date +%s')) + 1}`;
    await sleep(idleMs);
    t.is(await guest.shell(`journalctl ${since} --priority=warning`), '');
    // The journal gives all output of a unit the same priority.
    t.notRegex(await guest.shell(`journalctl ${since} --unit='rollcall*'`), /warn|error/i);
    await reachesWeb(t, guest);
  });
}
