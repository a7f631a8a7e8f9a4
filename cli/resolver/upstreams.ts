// Which name servers our forwarder asks: those that follow its lines, in /etc/resolv.conf or else in a VPN's copy. Pure.

import { forwarderLine, vpnCopies } from './parts.ts';

/** Below /run. With this prefix, SELinux lets dnsmasq watch it. */
export const upstreamsDirectory = 'dnsmasq-rollcall';

/** Keeps the file `servers` there up to date. dnsmasq reads only the newest of its files, hence the date. */
export const follower = `umask 022; mkdir -p /run/${upstreamsDirectory}; cd /run/${upstreamsDirectory} || exit;
  while sleep 1 && kill -0 $$; do for file in /etc/resolv.conf ${vpnCopies}; do [ -f $file ] || continue;
    found=$(sed -n -e "/${forwarderLine}/,$ {" -e "/${forwarderLine}/d" -e "/^nameserver/p" -e "}" $file);
    [ -n "$found" ] || continue; [ "$found" != "$saved" ] || break;
    echo "$found" > new && touch -d 2100-01-01 new && mv new servers && saved=$found; break;
  done; done`;
