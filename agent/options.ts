// The settings of `rollcall agent`.

import { aclOptions } from '../access/acl/acl-options.ts';
import { browserOptions } from '../common/config/browser-options.ts';
import { clientOptions } from '../common/config/client-options.ts';
import { listenerTlsOptions } from '../common/config/listener-tls-options.ts';
import { defineOptions, type OptionValues } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { foreignOptions } from '../registry/catalog/foreign-options.ts';
import { dropExpired, followOptions, leaseTtl } from '../registry/catalog/registry-options.ts';
import { siteOptions } from '../registry/sites/site-options.ts';
import { dockerOptions } from './docker/docker-options.ts';
import { forwardOptions } from './forward/forward-options.ts';
import { webhookOptions } from './webhooks/webhooks.ts';

const section = 'Agent';
const { flag, list, text } = rowsIn(section);

export const options = defineOptions({
  ...clientOptions,
  'config-dir': text(
    'DIR',
    'directory of service definitions (*.yaml, *.yml, *.json, *.hcl), reloaded on change and on SIGHUP',
  ),
  'enable-local-script-checks': flag('run the script checks of the files in --config-dir'),
  'http-addr': {
    kind: 'address-list',
    default: '127.0.0.1:8500',
    section,
    help: 'listen addresses of the local HTTP API, separated by commas; also unix:///path',
  },
  'https-addr': {
    kind: 'address-list',
    default: '',
    section,
    help: 'listen addresses for HTTPS, with --cert-file; --http-addr then serves plain HTTP',
  },
  'http-token-file': text(
    'FILE',
    'file with the tokens that the HTTP API accepts, reloaded on change; "rollcall token create" adds a token',
  ),
  'http-token': text(
    'TOKEN',
    'one token that the HTTP API accepts; --http-token-file or an environment variable is safer',
  ),
  'data-dir': {
    ...text(
      'DIR',
      'directory in which the agent saves check states and the registrations made over the HTTP API; with --data-dir=, a restart loses both',
    ),
    defaultText: '$XDG_STATE_HOME/rollcall/nodes/<node>',
  },
  'leave-on-terminate': flag(
    'deregister the services on SIGTERM as well as on SIGINT; by default, an agent that is given a --data-dir leaves them registered for --lease-ttl, so that a restart causes no gap',
  ),
  'leave-exit-code': {
    kind: 'integer',
    default: 0,
    min: 0,
    max: 125,
    section,
    help: 'exit code after "consul leave"; choose a code that tells your service manager not to restart the process',
  },
  'lease-ttl': {
    ...leaseTtl,
    section,
    help: "TTL of the agent's lease: how long its registrations remain after the agent has crashed or lost the network",
  },
  'max-registered-bytes': {
    kind: 'size',
    default: '20MiB',
    min: 256 * 1024,
    section,
    help: "limit of the total size of this host's services, and a separate limit for records written through its catalog API; records above 2KiB may use a quarter of each limit",
  },
  'sessions-end-with-node': flag(
    "as in Consul, end this host's sessions when the host fails, even sessions with a TTL; their locks then become free about 20 s after the failure",
  ),
  'drop-expired': dropExpired(
    "drop this agent's instances as soon as the agent's lease expires; by default, if most or all instances of a service expire at once, they are held: they stay available while they accept connections",
  ),
  node: text('NAME', 'name of this node; may have dots (default: the host name up to its first dot)'),
  'node-id': text(
    'UUID',
    'id of this node in Consul\'s API (default: the node\'s former id in Consul if it moved with "rollcall sync consul", or else a hash of the node name)',
  ),
  region: text('NAME', "region of this host and its instances, shown in the field Locality of Consul's API"),
  'node-meta': list(
    'NAME=VALUE',
    "metadata of this node, by which clients of Consul's API can filter with ?node-meta=; may be repeated",
  ),
  advertise: text(
    'ADDR',
    'address to register for services that specify no address; for an interface or a network, such as wg0 or 100.64.0.0/10, the agent waits for its address there and follows it (default: the local IP address from which this host reaches the cluster)',
  ),
  'advertise-wan': text(
    'ADDR',
    'address that clients in other datacenters get for services that specify no address (default: --advertise)',
  ),
  ...siteOptions,
  ...foreignOptions,
  ...followOptions,
  ...dockerOptions,
  ...webhookOptions,
  ...aclOptions,
  ...forwardOptions,
  ...listenerTlsOptions,
  ...browserOptions,
});

export type AgentValues = OptionValues<typeof options>;
