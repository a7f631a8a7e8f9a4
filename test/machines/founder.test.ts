// The first core node of the guide. Its address comes by DHCP, and nothing makes its unit wait for that.

import { reachesWeb, webUnit } from './promises.ts';
import { debian12 } from './recipes.ts';
import { firstStart, stepsOn } from './site.ts';

const step = stepsOn(debian12);

step('a machine founds a cluster, takes a backup, and passes doctor', async (t, site) => {
  await site.guest.shell('apt install -y ./rollcall.deb');
  await site.follow(firstStart);
  await site.follow('dns-forwarding: If a package is missing');
  await site.follow(firstStart, 4);
  await site.follow('virtual-addresses: Turn it on');
  await site.guest.shell(webUnit);
  await reachesWeb(t, site.guest);
});

step('the core node and its host recover when the network comes after the boot', async (t, { guest }) => {
  await guest.shell('sed -i /allow-hotplug/d /etc/network/interfaces');
  await guest.reboot();
  await guest.shell('ifup ens3');
  await guest.soon('rollcall endpoint health');
  await reachesWeb(t, guest);
});
