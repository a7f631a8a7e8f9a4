// The settings of `rollcall proxy`. Settings that etcd 3.3's proxy had as well
// (`--proxy-dial-timeout` and others) have the same meaning and default here.

import { browserOptions } from '../common/config/browser-options.ts';
import { clientOptions } from '../common/config/client-options.ts';
import { listenerTlsOptions } from '../common/config/listener-tls-options.ts';
import { defineOptions, type OptionValues } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { registryOptions } from '../registry/catalog/registry-options.ts';
import { type SettingField, trafficSettings } from '../registry/model/traffic-settings.ts';

const section = 'Proxy';
const services = 'Services';
const { flag, list, text } = rowsIn(services);

/** The value of a traffic setting for the HTTP clients of services that have no such rule. */
function forHttp(field: SettingField): { readonly section: string; readonly help: string } {
  return { section: services, help: trafficSettings[field].help };
}

export const options = defineOptions({
  'listen-addr': {
    kind: 'address',
    default: '127.0.0.1:23790',
    section,
    help: 'listen address for clients of the etcd API: gRPC, JSON and WebSocket on one port; also unix:///path',
  },
  ...clientOptions,
  'dial-timeout': {
    kind: 'duration',
    default: '1s',
    env: clientOptions['dial-timeout'].env,
    section: clientOptions['dial-timeout'].section,
    help: 'how long a call waits for a connection to an endpoint',
  },
  'write-timeout': {
    kind: 'duration',
    default: '5s',
    minMs: 100,
    section,
    help: 'how long an endpoint may leave sent data unacknowledged before its connection is closed',
  },
  'read-timeout': {
    kind: 'duration',
    default: '0s',
    section,
    help: 'time limit for one response of the cluster, except for streams, locks and election campaigns; 0 means no limit',
  },
  'failure-wait': {
    kind: 'duration',
    default: '5s',
    minMs: 100,
    section,
    help: 'longest pause before a failed endpoint is tried again while others work',
  },
  'max-request-bytes': {
    kind: 'size',
    default: '1.5MiB',
    min: 1024,
    section,
    help: 'largest request accepted from a client of the etcd API',
  },
  namespace: rowsIn(section).text(
    'PREFIX',
    'prefix that the proxy adds to the keys of its clients and removes from their answers',
  ),
  'member-urls': {
    kind: 'enum',
    values: ['auto', 'members', 'proxy'],
    default: 'auto',
    section,
    help: "client URLs in the member list of the etcd API: the members' own, that of the proxy, or what its clients can use",
  },
  ...listenerTlsOptions,
  ...browserOptions,
  route: list(
    '[ADDR:]PORT=SERVICE[?tag=TAG],…',
    'TCP ports that lead to instances of a service; the default address is 127.0.0.1',
  ),
  'routes-file': text('FILE', 'file with more routes, one per line; it is read again when it changes'),
  'http-listen': {
    kind: 'address',
    default: undefined,
    section: services,
    help: 'HTTP port for all services by host name: web.service.rollcall.internal; also usable as http_proxy',
  },
  domain: {
    kind: 'list',
    default: 'rollcall.internal',
    placeholder: 'DOMAIN,…',
    repeatable: true,
    section: services,
    help: 'domains of the service names on the HTTP port',
  },
  'http-allow-host': list(
    'HOST,…',
    'other hosts that clients of the HTTP port may reach: example.com, *.example.com, or * for all',
  ),
  'http-forwarded': flag("tell instances the client's address and host in X-Forwarded-For, -Proto and -Host"),
  'http-proxy-protocol': { kind: 'enum', values: ['off', 'v2'], default: 'off', ...forHttp('proxyProtocol') },
  'http-tls': flag('accept only TLS on the HTTP port, with the certificate and the client CA of --listen-addr'),
  'http-connect-timeout': { kind: 'duration', default: undefined, minMs: 100, ...forHttp('connectTimeoutMs') },
  'http-hedge-after': { kind: 'duration', default: '0s', ...forHttp('hedgeAfterMs') },
  'http-response-timeout': { kind: 'duration', default: '0s', ...forHttp('responseTimeoutMs') },
  'http-idle-timeout': { kind: 'duration', default: '0s', ...forHttp('idleTimeoutMs') },
  'access-log': text(
    'FILE',
    'file for one JSON line per connection or request to a service; "-" means standard output',
  ),
  ...registryOptions,
});

export type ProxyValues = OptionValues<typeof options>;
