// The guides on Debian 12 with ifupdown, dhclient, a plain resolv.conf and nftables.service, beginning with 0.7.0.

import { commandsOf } from '../docs/page-commands.ts';
import { viewOf } from './bystanders.ts';
import { outsideAddress } from './guest.ts';
import {
  boxImage,
  harmsNobody,
  keepsPromises,
  olderSetup,
  reachesWeb,
  repairsOlderSetup,
  resolvesOthers,
  webUnit,
} from './promises.ts';
import { debian12 } from './recipes.ts';
import { firstStart, stepsOn } from './site.ts';

const step = stepsOn(debian12, { hasOlder: true });
/** A renewal may change the comments in resolv.conf. */
const settings = `find /etc -type f ! -name resolv.conf -exec md5sum {} + | sort; grep -v '^#' /etc/resolv.conf`;
const ours = '127.0.86.1 127.0.86.2 127.0.86.3';
const servers = `awk '/^nameserver/ { printf "%s ", $2 }' /etc/resolv.conf`;

step('a host of 0.7.0 is upgraded, and its saved firewall has the old table', async (t, site) => {
  const { guest } = site;
  await guest.shell('apt install -y ./older.deb');
  await site.join();
  await site.rememberView();
  await site.follow('guides/virtual-addresses');
  await guest.shell(`${webUnit}; (echo flush ruleset; nft list ruleset) > /etc/nftables.conf`);
  await guest.shell('apt install -y ./rollcall.deb');
  t.regex(await guest.shell('systemctl status rollcall-virtual'), /virtual maintain/);
});

step('without dnsmasq, the set-up changes nothing and names the package', async (t, { guest }) => {
  const before = await guest.shell(settings);
  const { code, stderr } = await guest.run(commandsOf(firstStart, 3));
  t.is(code, 1);
  t.regex(stderr, /install the package dnsmasq-base/);
  t.is(await guest.shell(settings), before);
});

step("with the package, dnsmasq comes before the network's name server", async (t, site) => {
  await site.follow('reference/dns-forwarding: If a package is missing');
  t.is(await site.guest.shell(servers), `${ours} ${outsideAddress}`);
});

step('doctor reports the set-up of 0.7.0, and the command replaces it', async (t, site) => {
  await site.guest.shell(`rollcall resolver setup --undo; ${olderSetup}`);
  await repairsOlderSetup(t, site);
  t.is(await site.guest.shell(servers), `${ours} ${outsideAddress}`);
});

keepsPromises(step, {
  usesDnsmasq: true,
  restarts: ['systemctl restart rollcall-dnsmasq', 'ifdown ens3; ifup ens3', 'systemctl restart nftables'],
});

step('the host starts without a network, and registers when dhcpcd brings one', async (t, site) => {
  const { guest } = site;
  await guest.shell(`apt install -y dhcpcd-base; sed -i /ens3/d /etc/network/interfaces`);
  await guest.reboot();
  t.is(await guest.shell('systemctl is-active rollcall-host'), 'active');
  await guest.shell('systemd-run dhcpcd --nobackground ens3');
  await guest.soon(`grep 'from ens3.dhcp' /etc/resolv.conf`);
  await reachesWeb(t, guest);
  await site.admin('service wait web --timeout 50s');
  t.is(await guest.shell('systemctl show --value --property=NRestarts rollcall-host'), '0');
});

step("a Docker that is installed later gives the network's name server to its containers", async (t, { guest }) => {
  await guest.shell(`apt install -y docker.io apparmor; ${boxImage('docker')}`);
  const { container } = await viewOf(guest, 'docker');
  t.deepEqual(container!.match(/^nameserver .*/gm), [`nameserver ${outsideAddress}`]);
  await guest.shell('systemctl disable --now docker.socket docker containerd');
});

step('other names resolve while dnsmasq is stopped, and after --undo', async (t, site) => {
  const { guest } = site;
  await guest.shell('systemctl stop rollcall-dnsmasq');
  t.is(await guest.shell(servers), outsideAddress);
  await resolvesOthers(t, guest);
  await guest.shell('systemctl start rollcall-dnsmasq; rollcall resolver setup --undo');
  t.is(await guest.shell(servers), outsideAddress);
  t.notRegex(await guest.shell('ip address'), /127\.0\.86/);
  await harmsNobody(t, site);
});

step('beside a kubelet, the set-up changes nothing', async (t, { guest }) => {
  await guest.shell('mkdir -p /var/lib/kubelet/pods');
  t.regex((await guest.run('rollcall resolver setup')).stderr, /nothing was changed: a kubelet .* --resolv-conf/);
  t.is(await guest.shell(`rm -r /var/lib/kubelet; ${servers}`), outsideAddress);
});

step('a set-up whose lookup fails leaves the machine as it was', async (t, { guest }) => {
  await guest.shell(`cp /etc/nsswitch.conf .; sed -i 's/ dns$//' /etc/nsswitch.conf`);
  const before = await guest.shell(settings);
  t.regex((await guest.run('rollcall resolver setup')).stderr, /the earlier settings are back/);
  t.is(await guest.shell(settings), before);
  await guest.shell('cp nsswitch.conf /etc');
});

step("the machine's own dnsmasq forwards, until the package is removed", async (t, { guest }) => {
  t.regex(await guest.shell('apt install -y dnsmasq; rollcall resolver setup'), /^dnsmasq forwards/m);
  await reachesWeb(t, guest);
  await resolvesOthers(t, guest);
  await guest.shell(`${commandsOf('guides/uninstall: Remove a host', 1)} -y`);
  t.notRegex(await guest.shell('nft list tables'), /rollcall/);
  t.is(await guest.shell(`${servers}; find /etc/dhcp /etc/dnsmasq.d -name 'rollcall*'`), outsideAddress);
});
