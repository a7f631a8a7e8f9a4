// The instances of a name with their shares, as the agent's API and `service resolve --watch` give them to programs. Pure.

import { hash } from 'node:crypto';
import { isIP } from 'node:net';
import * as v from 'valibot';
import { formatHostPort } from '../../common/config/host-port.ts';
import type * as field from '../../common/records/fields.ts';
import { shownNodeOf } from '../records/nodes/node.ts';
import { reportedKey } from '../records/reports/proxy-reports.ts';
import { weightOfShare } from '../resolve/allotments.ts';
import type { Target } from './direct-list.ts';

export const resolvePath = '/v1/rollcall/resolve';

/** A command passes on the fields that a later agent adds. */
const resolvedInstance = v.looseObject({
  id: v.string(),
  node: v.string(),
  datacenter: v.string(),
  address: v.string(),
  port: v.number(),
  /** `10.0.0.5:8080` or `[fd00::5]:8080`. */
  hostPort: v.string(),
  tags: v.array(v.string()),
  priority: v.number(),
  share: v.number(),
  weight: v.number(),
});

export const resolvedList = v.looseObject({
  service: v.string(),
  /** Those with the priority 0. A program that knows no priorities is right if it uses only these. */
  instances: v.array(resolvedInstance),
  fallbacks: v.array(resolvedInstance),
  /** False if the name has no instance at all, not even a failing one. */
  isRegistered: v.optional(v.boolean()),
  /** Equal for equal lists, on every host. */
  hash: v.string(),
});
export type ResolvedList = field.Value<typeof resolvedList>;

/** `home`: the name of our datacenter. */
export function resolvedListOf(
  service: string,
  targets: readonly Target[],
  home: string,
  isRegistered = true,
): ResolvedList {
  const all = targets.map(({ address, instance, priority, share }) => {
    const { datacenter = home, id, meta, port, tags } = instance;
    const place = {
      node: shownNodeOf(instance),
      datacenter,
      address,
      ...(isIP(instance.address) === 0 && { hostName: instance.address }),
      port,
      hostPort: formatHostPort({ host: address, port }),
    };
    return {
      id,
      key: reportedKey(instance),
      ...place,
      tags,
      meta,
      priority,
      share: Number(share.toPrecision(6)),
      weight: weightOfShare(share),
    };
  });
  return {
    service,
    instances: all.filter(({ priority }) => priority === 0),
    fallbacks: all.filter(({ priority }) => priority > 0),
    isRegistered,
    hash: hash('sha256', JSON.stringify([service, all, isRegistered])).slice(0, 16),
  };
}
