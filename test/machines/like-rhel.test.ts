// The guides on a Debian 13 that is set up like RHEL, with NetworkManager, firewalld and Podman. No container runs
// at a boot, so the host starts without Podman's bridge.

import { otherName } from './guest.ts';
import { boxImage, keepsPromises, reachesWeb, resolvesOthers, webUnit } from './promises.ts';
import { likeRhel } from './recipes.ts';
import { stepsOn } from './site.ts';

const step = stepsOn(likeRhel);

step('the host joins, and NetworkManager lists dnsmasq', async (t, site) => {
  await site.guest.shell('apt install -y ./rollcall.deb');
  await site.join();
  t.regex(await site.follow('reference/dns-forwarding: If a package is missing'), /rollcall-dns\.nmconnection/);
});

step('the host says that it waits for the bridge', async (t, site) => {
  await site.follow('guides/virtual-addresses');
  await site.follow('reference/virtual-addresses: Containers', 1);
  await site.follow('reference/containers: Podman');
  await site.guest.shell(`${webUnit}; ${boxImage('podman')}; podman network create apps`);
  t.regex(await site.guest.shell('journalctl --unit=rollcall-host'), /no interface has .* 10\.88\.0\.1:53/);
});

keepsPromises(step, {
  containers: ['podman run --rm --dns 10.88.0.1 localhost/box', 'podman run --rm --network apps localhost/box'],
  restarts: ['systemctl restart NetworkManager', 'nmcli networking off; nmcli networking on', 'firewall-cmd --reload'],
});

step("a container registers, and still has the network's name server", async (t, { guest }) => {
  await guest.shell('podman run -d --name shop -p 8081:80 -e SERVICE_NAME=shop localhost/box busybox httpd -f -h /www');
  t.is(await guest.soon('curl -fsS -m 30 http://shop.virtual.rollcall.internal/'), 'hello');
  await guest.shell(`podman exec shop busybox nslookup -type=a ${otherName}`);
});

step("NetworkManager's own dnsmasq forwards", async (t, { guest }) => {
  await guest.shell('rollcall resolver setup --undo');
  t.notRegex(await guest.shell('nmcli connection; cat /etc/resolv.conf'), /rollcall-dns|127\.0\.0\.1/);
  await guest.shell(`printf '[main]\\ndns=dnsmasq\\n' > /etc/NetworkManager/conf.d/dns.conf; nmcli general reload`);
  t.regex(await guest.shell('rollcall resolver setup'), /^NetworkManager's dnsmasq forwards/m);
  await reachesWeb(t, guest);
  await resolvesOthers(t, guest);
});

step(
  'the set-up follows a change to systemd-resolved, and NetworkManager leaves its link alone',
  async (t, { guest }) => {
    await guest.shell(`rm /etc/NetworkManager/conf.d/dns.conf; apt install -y systemd-resolved
    systemctl restart systemd-resolved NetworkManager`);
    t.regex(await guest.shell('rollcall resolver setup'), /^systemd-resolved forwards/m);
    t.is(await guest.shell('systemctl restart NetworkManager; nm-online -sq; ls /etc/NetworkManager/dnsmasq.d'), '');
    await reachesWeb(t, guest);
    await resolvesOthers(t, guest);
  },
);
