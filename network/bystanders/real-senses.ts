// Adapter: looks at this machine as its other programs do.

import { NODATA, NOTFOUND, Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { formatHostPort } from '../../common/config/host-port.ts';
import { runTool } from '../../common/host/run-tool.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { readLinks } from '../virtual/network-tools.ts';
import type { Senses, Surroundings } from './bystanders.ts';

const answerMs = 2_000;

export const realSenses: Senses = {
  surroundings,
  async ask(servers, name) {
    const resolver = new Resolver({ timeout: answerMs, tries: 1 });
    resolver.setServers(servers.map(formatHostPort));
    return resolver.resolve4(name).catch((error: unknown) => {
      if (codeOf(error) === NOTFOUND || codeOf(error) === NODATA) return [];
      throw error;
    });
  },
};

async function surroundings(): Promise<Surroundings> {
  // Unlike a lookup in this process, getent can be ended while a name server is silent.
  const [hosts, links] = await Promise.all([
    runTool({ argv: ['getent', 'ahosts', hostname()], timeoutMs: answerMs }).catch(() => ''),
    readLinks(),
  ]);
  const all = links.flatMap(({ addresses, name }) => addresses.map(({ address }) => ({ address, link: name })));
  return {
    ownName: hosts.match(/^[^\s%]+/gm) ?? [],
    addresses: all.filter(({ address, link }) => link !== 'lo' && !address.startsWith('fe80:')),
    resolvConf: await textOf('/etc/resolv.conf'),
    uplinkConf: await textOf('/run/systemd/resolve/resolv.conf'),
  };
}

/** Resolver libraries treat a missing file like an empty one. */
function textOf(path: string): Promise<string> {
  return readFile(path, 'utf8').catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return '';
    throw error;
  });
}
