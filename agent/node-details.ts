// What an agent says about its node besides name and address: where it is, its metadata, and
// whether it forwards to Consul.

import { UsageError } from '../common/runtime/role.ts';
import { isUuid } from '../common/runtime/uuid.ts';
import { quoted } from '../registry/model/dns-label.ts';
import { parseAddress } from '../registry/model/instance-value.ts';
import { locality, zoneProblem } from '../registry/model/locality.ts';
import type { NodeDetails } from '../registry/model/node.ts';
import { homeOf } from '../registry/sites/site-options.ts';
import { metaProblem } from './definitions/consul-service.ts';
import { FieldReader } from './definitions/field-reader.ts';
import { readMeta } from './definitions/read-service.ts';
import { forwardUrl } from './forward/forward-options.ts';
import type { AgentValues } from './options.ts';

/** Throws a UsageError. */
export function readNodeDetails(values: AgentValues): NodeDetails {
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
