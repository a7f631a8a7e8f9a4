// Turns the agent's options into settings. Whatever can be refused is refused here, before the
// agent opens its data directory or a port.

import { consulTls } from '../common/consul/consul-options.ts';
import type { ListenAddress } from '../common/port/serve/client-port.ts';
import { openTokenSource, type TokenSource } from '../common/port/serve/token-source.ts';
import { type RoleEnvironment, UsageError } from '../common/runtime/role.ts';
import { isUuid } from '../common/runtime/uuid.ts';
import { readServerTls, wantsTls } from '../common/tls/server-tls.ts';
import { foreignLayoutsOf } from '../registry/catalog/foreign-options.ts';
import { parseAddress } from '../registry/records/instances/instance-value.ts';
import { locality, zoneProblem } from '../registry/records/instances/locality.ts';
import { quoted } from '../registry/records/names/dns-label.ts';
import type { NodeDetails } from '../registry/records/nodes/node.ts';
import { homeOf } from '../registry/sites/site-options.ts';
import { metaProblem } from './definitions/consul-service.ts';
import { FieldReader } from './definitions/field-reader.ts';
import { readMeta } from './definitions/read-service.ts';
import { dockerSocket } from './docker/docker-options.ts';
import { ConsulUpstream } from './forward/consul-upstream.ts';
import { forwardUrl } from './forward/forward-options.ts';
import { agentIdentity, type Identity } from './identity.ts';
import type { AgentValues } from './options.ts';
import { type WebhookSettings, webhookSettings } from './webhooks/webhooks.ts';

export interface AgentSettings {
  readonly identity: Identity;
  readonly datacenter: string;
  readonly details: NodeDetails;
  readonly hooks: WebhookSettings;
  readonly engineSocket: string | undefined;
  /** With the flag that names each. */
  readonly httpPlaces: readonly (ListenAddress & { readonly flag: string })[];
  /** Undefined without `--consul-forward`. */
  readonly upstream: ConsulUpstream | undefined;
  /** The caller closes it. */
  readonly tokens: TokenSource;
}

/** What can be judged without the host. Throws a UsageError. */
export function checkSettings(values: AgentValues): void {
  if (!wantsTls(values) && values.httpsAddr.length > 0)
    throw new UsageError('--https-addr needs --cert-file and --key-file');
  foreignLayoutsOf(values);
  agentIdentity(values);
  readNodeDetails(values);
  webhookSettings({ ...values, webhookSecretFile: '' });
}

/** Throws a UsageError or StartError. */
export function readSettings(values: AgentValues, environment: RoleEnvironment): AgentSettings {
  checkSettings(values);
  const tls = wantsTls(values) ? { tls: readServerTls({ ...values, alpn: ['http/1.1'] }) } : {};
  const url = forwardUrl(values);
  return {
    identity: agentIdentity(values),
    datacenter: homeOf(values).datacenter,
    details: readNodeDetails(values),
    hooks: webhookSettings(values),
    engineSocket: dockerSocket(values),
    httpPlaces: [
      ...values.httpAddr.map((place) => ({ ...place, ...(values.httpsAddr.length === 0 && tls), flag: '--http-addr' })),
      ...values.httpsAddr.map((place) => ({ ...place, ...tls, flag: '--https-addr' })),
    ],
    upstream: url && new ConsulUpstream({ ...environment, url, tls: consulTls(values) }),
    tokens: openTokenSource(
      {
        token: { flag: '--http-token', text: values.httpToken },
        file: { flag: '--http-token-file', path: values.httpTokenFile },
      },
      environment,
    ),
  };
}

/**
 * What an agent says about its node besides name and address: where it is, its metadata, and whether it forwards to
 * Consul. Throws a UsageError.
 */
function readNodeDetails(values: AgentValues): NodeDetails {
  const { datacenter } = homeOf(values);
  const wan = values.advertiseWan === '' ? { address: '' } : parseAddress(values.advertiseWan);
  if ('problem' in wan) throw new UsageError(`--advertise-wan: ${wan.problem}`);
  const forward = forwardUrl(values);
  const regionProblem = values.region === '' ? undefined : zoneProblem(values.region, 'region');
  if (regionProblem !== undefined) throw new UsageError(`--region: ${regionProblem}`);
  if (values.nodeId !== '' && !isUuid(values.nodeId))
    throw new UsageError("--node-id: expected a UUID, as in Consul's file node-id");
  return {
    ...(values.nodeId !== '' && { id: values.nodeId.toLowerCase() }),
    datacenter,
    meta: nodeMeta(values.nodeMeta),
    ...(forward && { consulForward: forward.origin }),
    ...locality({ region: values.region, zone: values.zone, wanAddress: wan.address }),
  };
}

/** Consul writes `name:value`, and our other flags `name=value`. */
function nodeMeta(pairs: readonly string[]): Readonly<Record<string, string>> {
  const entries = pairs.map((pair) => {
    const [, name, value = ''] = /^([^:=]+)[:=](.*)$/s.exec(pair) ?? [];
    const problem = name === undefined ? 'expected NAME=VALUE or NAME:VALUE' : metaProblem(name, value);
    if (problem !== undefined) throw new UsageError(`--node-meta ${quoted(pair)}: ${problem}`);
    return [name, value];
  });
  const reader = new FieldReader('');
  const meta = readMeta(Object.fromEntries(entries), [], reader);
  if (reader.problems.length > 0) throw new UsageError(`--node-meta: ${reader.problems[0]!.message}`);
  return meta;
}
