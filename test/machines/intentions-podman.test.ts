// Intentions on a Debian 13 that is set up like RHEL, with Podman and firewalld.

import { keepsIntentions } from './intentions.ts';
import { likeRhel } from './recipes.ts';
import { stepsOn } from './site.ts';

keepsIntentions(stepsOn(likeRhel), {
  engine: 'podman',
  // Podman puts its subnets into the zone `trusted`.
  firewall: `firewall-cmd --permanent --add-port={80,5432}/tcp
    firewall-cmd --permanent --add-forward-port=port=8432:proto=tcp:toport=5432
    echo '<policy target="ACCEPT"><ingress-zone name="public"/><egress-zone name="trusted"/></policy>' > /etc/firewalld/policies/routed.xml
    firewall-cmd --reload; systemctl enable podman-restart`,
  reload: 'firewall-cmd --reload; podman network reload --all',
});
