// The guides on Debian 13 with systemd-networkd, systemd-resolved, Docker with Compose, and ufw, beginning with 0.7.0.
// The machine's name is not in /etc/hosts.

import { boxImage, harmsNobody, keepsPromises, reachesWeb } from './promises.ts';
import { debian13 } from './recipes.ts';
import { firstStart, stepsOn } from './site.ts';

const step = stepsOn(debian13, { hasOlder: true });
const compose = `services:
  web:
    image: localhost/box
    command: busybox httpd -f -h /www
    ports: ["8080:80"]
    environment: [SERVICE_NAME=web]
    restart: always
    stop_signal: SIGKILL`;

step('the package of 0.7.0 sets the machine up', async (t, site) => {
  await site.guest.shell(`apt install -y ./older.deb; ${boxImage('docker')}`);
  await site.join();
  await site.rememberView('docker');
  t.regex(await site.follow(firstStart, 3), /^systemd-resolved forwards/m);
  await site.follow('guides/virtual-addresses');
});

step('the upgrade harms nobody', async (t, site) => {
  await site.guest.shell('apt install -y ./rollcall.deb');
  await harmsNobody(t, site);
});

step('a container of Compose registers', async (t, site) => {
  await site.follow('reference/virtual-addresses: Containers');
  await site.follow('reference/virtual-addresses: Firewalls');
  await site.follow('guides/containers');
  await site.guest.shell(`echo '${compose}' > compose.yaml; docker compose up -d; ufw allow 8080`);
  t.regex(await site.guest.soon('curl -s 127.0.0.1:8500/v1/catalog/service/web | grep 8080'), /srv-web-1/);
});

keepsPromises(step, {
  usesDnsmasq: false,
  containers: ['docker compose exec -T web', 'docker run --rm --dns 172.17.0.1 localhost/box'],
  restarts: ['systemctl restart systemd-resolved', 'systemctl restart systemd-networkd', 'ufw reload'],
});

step('a restart of the unit keeps its link, and replaces one without a carrier', async (t, { guest }) => {
  const restart = 'systemctl restart rollcall-resolved; cat /sys/class/net/rollcall/iflink';
  const before = await guest.shell('cat /sys/class/net/rollcall/iflink');
  t.is(await guest.shell(restart), before);
  t.not(await guest.shell(`ip link set rollcall-peer down; ${restart}`), before);
  await reachesWeb(t, guest);
});

step('--undo removes the link and the unit, and the script of --print brings them back', async (t, site) => {
  const { guest } = site;
  await guest.shell('rollcall resolver setup --undo; rollcall resolver setup --print > script');
  t.notRegex(await guest.shell('ip link; find /etc/systemd'), /rollcall-(peer|resolved)/);
  await harmsNobody(t, site);
  await guest.shell('sh script');
  await guest.soon('getent hosts 7f000003.addr.rollcall.internal');
});

step('a systemd-networkd that takes every link leaves ours alone', async (t, { guest }) => {
  await guest.shell(`rollcall resolver setup --undo
    printf '[Match]\\nName=*\\n[Network]\\nDHCP=yes\\n' > /etc/systemd/network/zz.network
    printf '[Match]\\nName=lo docker* br-* veth*\\n[Link]\\nUnmanaged=yes\\n' > /etc/systemd/network/docker.network
    systemctl restart systemd-networkd; rollcall resolver setup; systemctl restart systemd-networkd`);
  await guest.soon('networkctl list | grep "routable *configured"');
  await reachesWeb(t, guest);
});
