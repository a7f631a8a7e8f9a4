// Explains to operators why a port cannot be opened, and which option changes it.

import { formatHostPort, type HostPort } from '../../config/host-port.ts';

/** `error` is what `bind` rejected with; `option` set the address: `--listen-client-urls`. */
export function listenFailure(error: NodeJS.ErrnoException, place: HostPort, option: string): string {
  const where = formatHostPort(place);
  const change = `choose another address with ${option}`;
  switch (error.code) {
    case 'EADDRINUSE':
      return `cannot listen on ${where}: the address is in use (another server running?); ${change}`;
    case 'EACCES':
      return `cannot listen on ${where}: not permitted (ports below 1024 need privileges); ${change}`;
    case 'ENOENT':
      return `cannot listen on ${where}: the directory does not exist; create it, or ${change}`;
    case 'EADDRNOTAVAIL':
      return `cannot listen on ${where}: no interface of this machine has that address; ${change}`;
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `cannot listen on ${where}: the host name does not resolve; ${change}`;
    default:
      return `cannot listen on ${where}: ${error.message}; ${change}`;
  }
}
