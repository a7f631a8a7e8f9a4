// The machines of the suite. Each gets its address and its name server by DHCP. All but the last have a firewall that
// drops by default.

import type { Recipe } from './image.ts';

/** What the guides may install. */
const dependencies = ['libatomic1', 'nftables', 'conntrack'];

/** As in many cloud images, systemd then answers the machine's name with the addresses of its interfaces. */
const withoutOwnName = 'sed -i /machine-1/d /etc/hosts';
const withResolved = `ln -s ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
    printf '[Match]\\nName=en*\\n[Network]\\nDHCP=ipv4\\n' > /etc/systemd/network/uplink.network
    systemctl enable systemd-networkd`;

export const debian13: Recipe = {
  suite: 'trixie',
  packages: ['systemd-resolved', 'docker.io', 'docker-cli', 'docker-compose', 'ufw', 'openssh-server', 'python3-apt'],
  downloads: dependencies,
  settings: `${withResolved}; ${withoutOwnName}
    sed -i s/ENABLED=no/ENABLED=yes/ /etc/ufw/ufw.conf`,
};

export const debian12: Recipe = {
  suite: 'bookworm',
  packages: ['ifupdown', 'isc-dhcp-client', 'nftables'],
  downloads: [...dependencies, 'dnsmasq', 'dhcpcd-base', 'resolvconf', 'docker.io', 'apparmor'],
  settings: `printf 'auto lo\\niface lo inet loopback\\nallow-hotplug ens3\\niface ens3 inet dhcp\\n' > /etc/network/interfaces
    touch /etc/resolv.conf
    sed -i '/hook input/s/$/ policy drop; iif lo accept; ct state established,related accept;/' /etc/nftables.conf
    systemctl enable nftables`,
};

export const likeRhel: Recipe = {
  suite: 'trixie',
  packages: ['network-manager', 'firewalld', 'podman', 'aardvark-dns', 'nftables', 'libnss-myhostname'],
  downloads: [...dependencies, 'dnsmasq-base', 'systemd-resolved'],
  settings: `touch /etc/resolv.conf; ${withoutOwnName}`,
};

/** Its systemd has delegate files. */
export const debian14: Recipe = {
  suite: 'forky',
  packages: ['systemd-resolved'],
  downloads: dependencies,
  settings: `${withResolved}; ${withoutOwnName}`,
};
