// Reads the text of /etc/resolv.conf as resolver libraries and container engines do. Pure.

import { isLoopback } from '../../common/config/host-port.ts';

/** glibc, musl and Go ignore further name servers (MAXNS in resolv.conf(5)). c-ares reads them all. */
export const serversReadMax = 3;
export const resolvedStubs: readonly string[] = ['127.0.0.53', '127.0.0.54'];

export function serversIn(resolvConf: string): string[] {
  return wordsOf(resolvConf, 'nameserver');
}

/**
 * The name servers that Docker and Podman give to a container on a bridge. `uplinkConf` is the file in which
 * systemd-resolved lists its own servers. A kubelet on such a machine reads that file too.
 */
export function serversOfContainers(resolvConf: string, uplinkConf: string): string[] {
  const listed = serversIn(resolvConf);
  const usesUplinks = listed.length === 1 && resolvedStubs.includes(listed[0]!);
  return (usesUplinks ? serversIn(uplinkConf) : listed).filter((server) => !isLoopback(server));
}

/** The words after `key`, in all lines that begin with it. */
export function wordsOf(text: string, key: string): string[] {
  const lines = text.split('\n').map((line) => line.split(/[#;]/)[0]!.trimEnd().split(/\s+/));
  return lines.flatMap(([first, ...rest]) => (first === key ? rest : []));
}
