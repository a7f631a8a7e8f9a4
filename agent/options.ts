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
    'tokens that the HTTP API accepts, reloaded on change; rollcall token create adds one',
  ),
  'http-token': text('TOKEN', 'one token with which programs may use the HTTP API; a file or a variable is safer'),
  'data-dir': text(
    'DIR',
    'directory that keeps registrations made over the HTTP API and check states across restarts; without it, they are lost',
  ),
  'leave-on-terminate': flag(
    'deregister on SIGTERM as well as SIGINT; by default, an agent with --data-dir leaves its services registered for --lease-ttl, so that it can restart',
  ),
  'leave-exit-code': {
    kind: 'integer',
    default: 0,
    min: 0,
    max: 125,
    section,
    help: 'exit code after "consul leave", by which a service manager knows not to start the process again',
  },
  'lease-ttl': { ...leaseTtl, section, help: 'how long registrations remain after the agent has crashed' },
  'max-registered-bytes': {
    kind: 'size',
    default: '20MiB',
    min: 256 * 1024,
    section,
    help: 'size limit of all services of this host, and separately of its registrations in the catalog; records above 2KiB may take a quarter',
  },
  'sessions-end-with-node': flag(
    "as in Consul, the sessions of this host's programs end when the host fails, also those with a TTL; their locks then pass on after about 20 s",
  ),
  'drop-expired': dropExpired(
    'drop the instances of this agent as soon as its lease expires; by default, if a service loses most or all of its instances at once, they stay available while they accept connections',
  ),
  node: text('NAME', 'name of this node; may have dots (default: the host name up to its first dot)'),
  'node-id': text(
    'UUID',
    "id of this node in Consul's API (default: the one that it had in a Consul with a bridge, or a hash of its name)",
  ),
  region: text('NAME', "region of this host and its instances, for the Locality in Consul's API"),
  'node-meta': list('NAME=VALUE', "free-form information about this node, for Consul's ?node-meta=; may be repeated"),
  advertise: text(
    'ADDR',
    'address for services that have none of their own (default: the local address of the route to the cluster)',
  ),
  'advertise-wan': text(
    'ADDR',
    'address that clients in other datacenters get for services without their own (default: --advertise)',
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
