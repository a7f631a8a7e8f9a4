// The settings of `rollcall proxy`. Settings that etcd 3.3's proxy had as well
// (`--proxy-dial-timeout` and others) have the same meaning and default here.

import { browserOptions } from '../common/config/browser-options.ts';
import { clientOptions } from '../common/config/client-options.ts';
import { listenerTlsOptions } from '../common/config/listener-tls-options.ts';
import { defineOptions, type OptionValues } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { registryOptions } from '../registry/catalog/registry-options.ts';
import { type SettingField, trafficSettings } from '../registry/records/routing/traffic-settings.ts';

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
    help: 'how long a proxied call waits for a connection to a cluster endpoint',
  },
  'write-timeout': {
    kind: 'duration',
    default: '5s',
    minMs: 100,
    section,
    help: 'how long the proxy waits for a cluster endpoint to acknowledge sent data before it closes the connection',
  },
  'read-timeout': {
    kind: 'duration',
    default: '0s',
    section,
    help: 'timeout for each etcd call that the proxy forwards, except for streams, locks and election campaigns; 0 means no timeout',
  },
  'failure-wait': {
    kind: 'duration',
    default: '5s',
    minMs: 100,
    section,
    help: 'longest pause before the proxy retries a failed cluster endpoint while other endpoints work',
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
    'key prefix that the proxy adds to the requests of etcd clients, and removes from the responses',
  ),
  'member-urls': {
    kind: 'enum',
    values: ['auto', 'members', 'proxy'],
    default: 'auto',
    section,
    help: "which client URLs etcd clients see in the member list: the members' URLs or the proxy's URL; auto lists the proxy's URL if the proxy has a namespace, or if only the members use TLS",
  },
  ...listenerTlsOptions,
  ...browserOptions,
  route: list(
    '[ADDR:]PORT=SERVICE[?tag=TAG],…',
    'TCP routes: listen on PORT, and forward each connection to an instance of SERVICE; ADDR defaults to 127.0.0.1',
  ),
  'routes-file': text('FILE', 'file with additional TCP routes, one per line, reloaded on change'),
  'http-listen': {
    kind: 'address',
    default: undefined,
    section: services,
    help: 'listen address of the HTTP port, which routes requests to services by host name, such as web.service.rollcall.internal; also usable as http_proxy',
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
    'host names, besides services, that clients may reach through the HTTP port: example.com, *.example.com, or * for all',
  ),
  'http-forwarded': flag(
    'add the headers X-Forwarded-For, X-Forwarded-Proto and X-Forwarded-Host to the requests that go to instances',
  ),
  'http-proxy-protocol': { kind: 'enum', values: ['off', 'v2'], default: 'off', ...forHttp('proxyProtocol') },
  'http-tls': flag('accept only TLS on the HTTP port, with the certificate and the client CA of --listen-addr'),
  'http-connect-timeout': { kind: 'duration', default: undefined, minMs: 100, ...forHttp('connectTimeoutMs') },
  'http-hedge-after': { kind: 'duration', default: '0s', ...forHttp('hedgeAfterMs') },
  'http-response-timeout': { kind: 'duration', default: '0s', ...forHttp('responseTimeoutMs') },
  'http-idle-timeout': { kind: 'duration', default: '0s', ...forHttp('idleTimeoutMs') },
  'xds-listen': {
    kind: 'address',
    default: undefined,
    section: services,
    help: 'listen address of the xDS server, from which gRPC programs and Envoy get the instances of services, such as 127.0.0.1:8502; also unix:///path',
  },
  'access-log': text(
    'FILE',
    'file for the access log: one JSON line for each connection or request to a service; "-" means standard output',
  ),
  ...registryOptions,
});

export type ProxyValues = OptionValues<typeof options>;
