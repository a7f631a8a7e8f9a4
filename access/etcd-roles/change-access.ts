// Makes one step of a plan for users and roles (access-plan.ts), and ends the leases of a host.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { leaseRecordsOf } from '../../registry/records/leases/lease-record.ts';
import type { AccessStep } from './access-plan.ts';

/** `password` is for a new user. Without one, the user can only show a certificate. */
export async function takeStep(service: Service, step: AccessStep, call: Call, password?: string): Promise<void> {
  switch (step.kind) {
    case 'add role':
      await service.roleAdd(m.AuthRoleAddRequest.create({ name: step.role }), call);
      return;
    case 'grant permission': {
      const { key, permType, rangeEnd } = step.permission;
      const perm = m.Permission.create({ permType, key, rangeEnd });
      await service.roleGrantPermission(m.AuthRoleGrantPermissionRequest.create({ name: step.role, perm }), call);
      return;
    }
    case 'add user': {
      const options = m.UserAddOptions.create({ noPassword: password === undefined });
      await service.userAdd(m.AuthUserAddRequest.create({ name: step.user, password: password ?? '', options }), call);
      return;
    }
    case 'grant role':
      await service.userGrantRole(m.AuthUserGrantRoleRequest.create({ user: step.user, role: step.role }), call);
  }
}

/** A lease that ends without its record is a deregistration, so nothing is held. */
export async function endLeases(service: Service, node: string, call: () => Call): Promise<void> {
  const records = m.DeleteRangeRequest.create({ ...prefixRange(leaseRecordsOf(node)), prevKv: true });
  for (const { lease: id } of (await service.deleteRange(records, call())).prevKvs) {
    await unless(['leaseNotFound'], () => service.leaseRevoke(m.LeaseRevokeRequest.create({ id }), call()));
  }
}
