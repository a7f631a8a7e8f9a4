// The settings of `rollcall run`.

import { clientOptions } from '../common/config/client-options.ts';
import { defineOptions } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { defaultAgent } from '../common/consul/own-agent.ts';
import { formatDuration } from '../common/runtime/units.ts';
import { dropExpired, leaseTtl } from '../registry/catalog/registry-options.ts';
import { siteOptions } from '../registry/sites/site-options.ts';
import { portCheckIntervalMs } from './definitions/port-check.ts';

const section = 'Service';
const checks = 'Check';
const agent = 'Agent';
const { duration, list, text } = rowsIn(section);

export const options = defineOptions({
  service: text('NAME', 'name of the service (default: that in package.json, or of the directory)'),
  port: {
    kind: 'integer',
    default: undefined,
    min: 0,
    max: 65535,
    section,
    help: 'port on which the process listens, passed to it as PORT; 0 if it listens on none (default: the port on which it is found to listen)',
  },
  id: {
    kind: 'string',
    default: '',
    section,
    help: 'id of this instance (default: <node>-<service>-<port>, or random without --port)',
  },
  protocol: text(
    'NAME',
    "tcp, udp, or an application protocol such as http (default: the service's rule, or http with an HTTP check, or else tcp)",
  ),
  tag: list('TAG', 'tag of the instance; may be repeated'),
  meta: list('NAME=VALUE', 'free-form information; may be repeated'),
  uses: list(
    '[NAME=]SERVICE',
    'a service that the command calls; it gets NAME_URL, NAME_HOST and NAME_PORT, which lead to healthy instances; may be repeated',
  ),
  'env-from': list('PREFIX', "pass Consul's keys below this folder to the command as variables; may be repeated"),
  weight: {
    kind: 'integer',
    default: 1,
    min: 0,
    max: 65535,
    section,
    help: 'share of the clients among instances of equal priority',
  },
  priority: {
    kind: 'integer',
    default: 1,
    min: 0,
    max: 65535,
    section,
    help: 'instances with the lowest number are used first',
  },
  address: text(
    'ADDR',
    'address at which clients reach the process (default: the local address that reaches the cluster)',
  ),
  node: text('NAME', 'name of this node; may have dots (default: the host name up to its first dot)'),
  zone: { ...siteOptions.zone, section, help: 'zone of the instance' },
  check: rowsIn(checks).text(
    'WHAT',
    'http:/PATH, a URL, tcp, tcp:HOST:PORT, grpc, or none: then the instance is passing while the process runs (default: tcp, without a TCP port none)',
  ),
  interval: {
    kind: 'duration',
    default: formatDuration(portCheckIntervalMs),
    minMs: 100,
    maxMs: 3_600_000,
    section: checks,
    help: 'pause between checks',
  },
  timeout: {
    kind: 'duration',
    default: undefined,
    minMs: 10,
    maxMs: 60_000,
    section: checks,
    help: 'timeout of a check (default: the interval, at most 10s)',
  },
  rise: { kind: 'integer', default: 1, min: 1, max: 100, section: checks, help: 'successes in a row before passing' },
  fall: { kind: 'integer', default: 1, min: 1, max: 100, section: checks, help: 'failures in a row before critical' },
  drain: {
    ...duration(
      '5s',
      'how long the process goes on after it has become unavailable, before it gets SIGTERM; at least the TTL of the DNS answers',
    ),
    maxMs: 3_600_000,
  },
  'stop-timeout': {
    kind: 'duration',
    default: undefined,
    maxMs: 86_400_000,
    section,
    help: 'how long the processes may take to end after the signal, before they are killed (default: no limit for the command, 30s for what it leaves running)',
  },
  'drop-expired': {
    ...dropExpired('never hold the instance when this command becomes unreachable; for services with a single writer'),
    section,
  },
  'lease-ttl': { ...leaseTtl, section, help: 'how long the registration remains after this command was killed' },
  agent: {
    ...rowsIn(agent).text(
      'ADDR',
      `register through the agent at this address, URL or unix:///path (default: on a secured host, that of CONSUL_HTTP_ADDR or ${defaultAgent})`,
    ),
    env: ['ROLLCALL_RUN_AGENT'],
  },
  'agent-token-file': rowsIn(agent).text('FILE', "file whose first line is a token of the agent's HTTP API"),
  'agent-token': {
    ...rowsIn(agent).text('TOKEN', 'the token itself; a file or a variable is safer'),
    env: ['CONSUL_HTTP_TOKEN'],
  },
  ...clientOptions,
});
