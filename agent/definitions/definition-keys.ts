// The keys of a service definition: accepted values, defaults and meanings. The readers refuse all
// other keys, and the tables of docs/reference/registration.md are generated from this file, so every key is
// documented. read-service.ts and read-check.ts validate the values.

import {
  metaKeyCharsMax,
  metaPairsMax,
  metaValueCharsMax,
  tagCharsMax,
  tagsMax,
} from '../../registry/records/instances/instance.ts';
import { namedPortsMax } from '../../registry/records/instances/named-ports.ts';
import { checkDefaults, checkRules, definitionLimits } from './service-definition.ts';

export interface DefinitionKey {
  /** A valid value in YAML. */
  readonly example: string;
  /** As a user would write it, or described in words; empty if there is none. */
  readonly default: string;
  /** One or more sentences, the last one without a full stop. */
  readonly help: string;
}

export const serviceKeys = {
  service: {
    example: 'web',
    default: 'required',
    help: 'name of the service: letters, digits, `-` and `_`, at most 62 characters',
  },
  id: {
    example: 'web-1',
    default: '`<node>-<service>-<port>`',
    help: 'id of the instance, unique on its agent; the same characters, at most 63',
  },
  address: {
    example: '10.0.0.5',
    default: 'the address of the host',
    help: 'IP address or host name that clients connect to',
  },
  port: {
    example: '8080',
    default: 'none',
    help: 'port that clients connect to, 1 to 65535; without one, the instance has no SRV record',
  },
  ports: {
    example: '[{ name: http, port: 8080, default: true }]',
    default: 'none',
    help: `[named ports](#named-ports), at most ${namedPortsMax}; \`port\` is then that of the default one`,
  },
  protocol: {
    example: 'http',
    default: '[`http` with an HTTP check](#the-protocol), or else `tcp`',
    help: '`tcp`, `udp`, or an application protocol such as `http`, which counts as TCP in DNS',
  },
  tags: {
    example: '[v2, blue]',
    default: 'none',
    help: `names that select some of the instances; at most ${tagsMax}, of up to ${tagCharsMax} characters`,
  },
  meta: {
    example: '{ version: 1.4.2 }',
    default: 'none',
    help: `free text for other programs; at most ${metaPairsMax} pairs, names of ${metaKeyCharsMax} and values of ${metaValueCharsMax} characters`,
  },
  weight: {
    example: '10',
    default: '1',
    help: 'share of the clients among instances of equal priority, 0 to 65535 (RFC 2782)',
  },
  priority: {
    example: '1',
    default: '1',
    help: 'instances with the lowest number are used first, 0 to 65535 (RFC 2782)',
  },
  zone: {
    example: 'eu-west-1a',
    default: 'that of the agent',
    help: '[zone](policies.md#zones) of the instance',
  },
  region: {
    example: 'eu-west-1',
    default: 'that of the agent',
    help: "region of the instance, for the `Locality` in Consul's API",
  },
  drop_expired: {
    example: 'true',
    default: '`false`',
    help: 'never [hold](holds.md) the instance when its agent becomes unreachable; for services with a single writer',
  },
  checks: {
    example: '[{ http: /healthz }]',
    default: 'a check of the TCP port; with an `address`, none',
    help: `health checks, at most ${definitionLimits.checksPerService}; with \`[]\`, the instance is always passing`,
  },
} as const satisfies Record<string, DefinitionKey>;

/** Keys of each element of `ports`. */
export const portKeys = {
  name: {
    example: 'grpc',
    default: 'required',
    help: 'name of the port, unique in its service: letters, digits, `-` and `_`, at most 63 characters',
  },
  port: { example: '9090', default: 'required', help: 'its number, 1 to 65535; several names may have the same' },
  default: {
    example: 'true',
    default: '`false`',
    help: 'clients that name no port get this one; exactly one port is the default',
  },
  protocol: { example: 'udp', default: 'that of the service', help: 'protocol of this port' },
} as const satisfies Record<string, DefinitionKey>;

/** Every check has exactly one of these. */
export const checkTargetKeys = {
  http: {
    example: '/healthz',
    default: '',
    help: 'URL, or a path on the address and port of the service; 2xx is a success, 429 a warning, anything else a failure',
  },
  tcp: {
    example: ':8080',
    default: '',
    help: '`HOST:PORT`, or `:PORT` on the address of the service; an accepted connection is a success',
  },
  udp: {
    example: ':53',
    default: '',
    help: 'as `tcp`; only an ICMP error is a failure, because many services do not answer a datagram that they do not understand',
  },
  grpc: {
    example: ':9090/orders',
    default: '',
    help: 'as `tcp`, and optionally the name of a gRPC service; a success if `grpc.health.v1` says `SERVING`',
  },
  h2ping: {
    example: ':8443',
    default: '',
    help: 'as `tcp`; a success if the server replies to an HTTP/2 PING over TLS',
  },
  ttl: {
    example: '30s',
    default: '',
    help: 'the process reports its status through the HTTP API, and is critical after this time without a report',
  },
  script: {
    example: '[/usr/lib/checks/disk, --free, 10%]',
    default: '',
    help: 'a program with its arguments, or a line for `/bin/sh`; exit code 0 is a success, 1 a warning, anything else a failure; needs `--enable-local-script-checks`',
  },
  os_service: {
    example: 'postgresql',
    default: '',
    help: 'a unit of systemd that must be active; on hosts without systemd, the name of a program that must run',
  },
  alias: {
    example: 'db-1',
    default: '',
    help: 'id of another service on this agent, whose status this check takes over; `{ node: host-b, service: db-1 }` for one elsewhere, `{ node: host-b }` for a host',
  },
} as const satisfies Record<string, DefinitionKey>;

/** Keys of all checks. */
export const checkKeys = {
  id: { example: 'alive', default: '`http`, `tcp-2`, …', help: 'id of the check, unique in its service' },
  name: { example: 'Main page', default: '`HTTP check`, …', help: 'name for users' },
  notes: { example: 'see the runbook', default: 'none', help: 'free text for users' },
  status: {
    example: 'passing',
    default: '`critical`',
    help: 'status until the first result: `passing`, `warning` or `critical`',
  },
  deregister_critical_after: {
    example: '90m',
    default: 'never',
    help: 'removes the service once the check has been critical for this time, at least `1m`',
  },
} as const satisfies Record<string, DefinitionKey>;

/** Keys of the checks of a service, but not of the node. */
export const serviceCheckKeys = {
  tag: {
    example: 'primary',
    default: 'none',
    help: 'the instance [has this tag](#tags-that-follow-a-check) while the check passes; the check does not affect its health',
  },
} as const satisfies Record<string, DefinitionKey>;

/** Keys of checks that probe: all except `ttl` and `alias`. */
export const probeKeys = {
  interval: {
    example: '5s',
    default: seconds(checkDefaults.intervalMs),
    help: `time between two probes, at least ${checkRules.interval.min} ms`,
  },
  timeout: {
    example: '1s',
    default: 'the interval, at most 10s; of scripts 30s',
    help: `timeout of a probe, at least ${checkRules.timeout.min} ms`,
  },
  rise: { example: '1', default: String(checkDefaults.rise), help: 'successes in a row before the check is passing' },
  fall: { example: '2', default: String(checkDefaults.fall), help: 'failures in a row before the check is critical' },
  fall_warning: {
    example: '1',
    default: 'that of `fall`',
    help: 'failures in a row before the check is in status warning',
  },
  grace: {
    example: '2m',
    default: '`0s`',
    help: 'time for a slow start: until the first success, failures change nothing, and the check probes every second',
  },
} as const satisfies Record<string, DefinitionKey>;

/** Keys of `http` checks. */
export const httpKeys = {
  method: { example: 'HEAD', default: '`GET`', help: 'HTTP method' },
  headers: {
    example: '{ Host: web.example }',
    default: 'none',
    help: `request headers: \`Name: value\` or \`Name: [value, value]\`, at most ${definitionLimits.headers}`,
  },
  body: { example: 'ping', default: 'none', help: `request body, at most ${definitionLimits.bodyLength} characters` },
  follow_redirects: { example: 'false', default: '`true`', help: 'follow redirects and check their target' },
} as const satisfies Record<string, DefinitionKey>;

/** Keys of checks that may use TLS: `http` with an https URL, `tcp`, `grpc` and `h2ping`. */
export const tlsKeys = {
  tls: {
    example: 'true',
    default: '`false`; of `h2ping` `true`',
    help: 'use TLS; not for `http`, where the URL says it',
  },
  tls_server_name: {
    example: 'web.example',
    default: 'the host',
    help: 'name to ask for (SNI), which the certificate must have',
  },
  tls_skip_verify: { example: 'true', default: '`false`', help: 'accept any certificate' },
} as const satisfies Record<string, DefinitionKey>;

function seconds(ms: number): string {
  return `${ms / 1000}s`;
}
