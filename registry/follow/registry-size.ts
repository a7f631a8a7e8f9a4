// Decides for `--follow auto` whether the registry is small enough to follow all of it. The limits
// for changing differ from the first one, so that a registry at the border does not flap.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Pace } from '../../common/client/pace.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { servicesPrefix } from '../model/key-kinds.ts';

const instancesMax = { atStart: 20_000, whileSmall: 22_000, whileLarge: 18_000 } as const;
const timeoutMs = 10_000;

export function isSmall(instances: number, wasSmall: boolean | undefined): boolean {
  return instances <= instancesMax[wasSmall === undefined ? 'atStart' : wasSmall ? 'whileSmall' : 'whileLarge'];
}

export async function countInstances(options: {
  readonly service: Service;
  readonly prefix: string;
  readonly pace?: Pace | undefined;
}): Promise<number> {
  const { pace, prefix, service } = options;
  const request = RangeRequest.create({ ...prefixRange(servicesPrefix(prefix)), countOnly: true });
  await pace?.room(request.key);
  return (await service.range(request, outgoingCall({ timeoutMs }))).count;
}
