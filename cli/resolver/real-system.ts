// Adapter: the machine on which `resolver setup` runs.

import { Resolver } from 'node:dns/promises';
import { formatHostPort } from '../../common/config/host-port.ts';
import { lookUpHost } from '../../common/host/look-up-host.ts';
import { runTool } from '../../common/host/run-tool.ts';
import type { System } from './connect.ts';
import { readMachine } from './machine-facts.ts';

const answerMs = 2_000;

export const realSystem: System = {
  isRoot: process.getuid?.() === 0,
  read: readMachine,
  run: runTool,
  lookUp: lookUpHost,
  ask(servers, name) {
    const resolver = new Resolver({ timeout: answerMs, tries: 1 });
    resolver.setServers(servers.map(formatHostPort));
    return resolver.resolve4(name);
  },
};
