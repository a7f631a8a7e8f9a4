// The settings of `rollcall dev`: its own, and those of `rollcall host` that do not name a cluster.

import { clientOptions } from '../../common/config/client-options.ts';
import { commonOptions } from '../../common/config/common-options.ts';
import { defineOptions, type OptionTable, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { options as hostOptions } from '../../host/options.ts';

const section = 'Dev';
const { flag, text } = rowsIn(section);
const port = (byDefault: number, help: string) =>
  ({ kind: 'integer', default: byDefault, min: 0, max: 65535, placeholder: 'PORT', section, help }) as const;

const own = defineOptions({
  listen: {
    ...text(
      'ADDR',
      'IP address on which to listen; with 0.0.0.0, other containers and machines may read and change everything',
    ),
    default: '127.0.0.1',
  },
  shared: flag('take each service that does not run here from the cluster of your login or profile'),
  'data-dir': {
    ...text('DIR', 'directory for everything that is stored; with a command, the default is a temporary one'),
    default: './rollcall-data',
  },
  'client-port': port(
    2379,
    'port of the server for clients; 0 takes a free one, which with a command is the default of all ports',
  ),
  'peer-port': port(2380, 'port of the server for other members'),
  'http-port': port(8500, "port of the agent's HTTP API"),
  'dns-port': port(8600, 'port of the DNS responder, UDP and TCP'),
  'proxy-port': port(23790, 'port of the proxy'),
  'services-port': port(0, "the proxy's HTTP port for all services, also usable as http_proxy"),
});
const logging = defineOptions({
  ...commonOptions,
  // Log lines about every step would hide the ready lines and the guide.
  'log-level': { ...commonOptions['log-level'], default: 'warn' },
});

const ofOtherClusters = [...Object.keys(clientOptions), 'join', 'join-file', 'init', 'own-host-token'];

/** The flags that are passed on to the host. */
export const hostFlags: OptionTable = Object.fromEntries(
  Object.entries(hostOptions)
    .filter(([name]) => !ofOtherClusters.includes(name) && !Object.hasOwn(own, name))
    .map(([name, option]) => [name, option.section === 'Most used' ? { ...option, section: 'Host' } : option]),
);

export const devOptions = { ...own, ...hostFlags, ...logging } as typeof own & typeof logging;
export type DevValues = OptionValues<typeof devOptions>;
