// The checks of a container: its HEALTHCHECK, which the engine runs, and the check that registrator
// would create from `SERVICE_CHECK_…`.

import { formatHostPort } from '../../common/config/host-port.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import { withoutUndefined } from '../definitions/consul-fields.ts';
import type { ContainerHealth, HostBinding } from './container-parts.ts';

export const checkTargets = ['http', 'https', 'tcp', 'grpc', 'ttl'] as const;

/** Settings of checks, as service-settings.ts names them. */
export const checkSettings = [
  ...checkTargets.map((target) => `check_${target}`),
  'check_interval',
  'check_timeout',
  'check_initial_status',
  'check_deregister_after',
  'check_http_method',
  'check_https_method',
  'check_grpc_use_tls',
  'check_tls_skip_verify',
] as const;

/** Where clients reach a port. An empty address means that of the host. */
export interface CheckEndpoint extends HostBinding {
  /** The port is published for IPv6 alone. */
  readonly isIpv6?: true;
}

/** Registrator takes any text for true. */
export function flagOf(text = ''): true | undefined {
  return /^(false|0)?$/i.test(text) ? undefined : true;
}

type Settings = ReadonlyMap<string, string>;

/** A check in the format of a definition file, without its id; undefined if there is none. */
export function checkFields(settings: Settings, place: CheckEndpoint): Record<string, unknown> | undefined {
  const setting = (name: (typeof checkSettings)[number]): string | undefined => settings.get(name) || undefined;
  const flag = (name: (typeof checkSettings)[number]): true | undefined => flagOf(setting(name));
  const kind = checkTargets.find((target) => setting(`check_${target}`) !== undefined);
  if (kind === undefined) return undefined;
  const value = setting(`check_${kind}`)!;
  const common = {
    status: setting('check_initial_status'),
    deregister_critical_after: setting('check_deregister_after'),
  };
  const probed = { ...common, interval: setting('check_interval'), timeout: setting('check_timeout') };
  const tls_skip_verify = flag('check_tls_skip_verify');
  switch (kind) {
    case 'ttl':
      return withoutUndefined({ ttl: value, ...common });
    case 'http':
      return withoutUndefined({ http: path(value), method: setting('check_http_method'), ...probed });
    case 'https': {
      // A port that is published on all addresses is on loopback too.
      const host = formatHostPort({ host: place.address || (place.isIpv6 ? '::1' : '127.0.0.1'), port: place.port });
      const method = setting('check_https_method');
      return withoutUndefined({ http: `https://${host}${path(value)}`, method, tls_skip_verify, ...probed });
    }
    case 'tcp':
      return flagOf(value) && withoutUndefined({ tcp: `:${place.port}`, ...probed });
    case 'grpc': {
      const tls = flag('check_grpc_use_tls');
      return withoutUndefined({ grpc: `:${place.port}`, tls, tls_skip_verify, ...probed });
    }
  }
}

/** The settings for checks that the check of `checkFields` does not use. */
export function idleCheckSettings(settings: Settings): readonly string[] {
  const kind = checkTargets.find((target) => settings.get(`check_${target}`));
  const hasTls = kind === 'https' || (kind === 'grpc' && flagOf(settings.get('check_grpc_use_tls')));
  const used = [
    ...(kind === undefined ? [] : [kind, `${kind}_method`, `${kind}_use_tls`, 'initial_status', 'deregister_after']),
    ...(kind === undefined || kind === 'ttl' ? [] : ['interval', 'timeout']),
    ...(hasTls ? ['tls_skip_verify'] : []),
  ].map((name) => `check_${name}`);
  return checkSettings.filter((name) => settings.get(name) && !used.includes(name));
}

/** The agent reports the status of the HEALTHCHECK again at each listing, long before this time. */
const healthCheckTtl = '24h';

export function healthCheckId(serviceId: string): string {
  return `service:${serviceId}:healthcheck`;
}

export function healthCheckFields(serviceId: string): Record<string, unknown> {
  return { id: healthCheckId(serviceId), name: 'HEALTHCHECK of the container', ttl: healthCheckTtl };
}

/** What to report for a HEALTHCHECK. The output of a success says nothing and may change often. */
export function healthReport({ output, status }: ContainerHealth): { status: CheckStatus; note: string } {
  if (status === 'healthy') return { status: 'passing', note: status };
  return { status: 'critical', note: output === '' || status === 'starting' ? status : output };
}

function path(value: string): string {
  return value.startsWith('/') ? value : `/${value}`;
}
