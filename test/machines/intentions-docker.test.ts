// Intentions on Debian 13 with Docker and ufw.

import { guestIpv6, keepsIntentions } from './intentions.ts';
import { debian13 } from './recipes.ts';
import { stepsOn } from './site.ts';

keepsIntentions(stepsOn(debian13), {
  engine: 'docker',
  firewall: `printf '*nat\\n-A PREROUTING -p tcp --dport 8432 -j REDIRECT --to-ports 5432\\nCOMMIT\\n' >> /etc/ufw/before.rules
    ufw allow 80,5432,8080/tcp; ufw reload`,
  reload: 'ufw reload',
  // docker-proxy relays these, as root.
  furtherWays: [`[${guestIpv6}]:8080`],
});
