// Maintenance mode of a service or of the whole node. As in Consul, it is a critical check with a
// fixed id that exists until the mode is ended. So everything that looks at checks notices it.

import type { Instance } from '../../registry/records/instances/instance.ts';
import { maintenanceType } from '../checks/check-status.ts';
import type { CheckReport } from './desired-records.ts';

export interface Maintenance {
  readonly reason: string;
  /** Wall-clock ms at which it began. */
  readonly since: number;
}

/** The node has the empty id. */
export const nodeSubject = '';

const nodeCheckId = '_node_maintenance';
const serviceCheckPrefix = '_service_maintenance:';
const defaultReason = 'no reason was given';

export function beginMaintenance(reason: string, wallMs: number): Maintenance {
  return { reason: reason === '' ? defaultReason : reason, since: wallMs };
}

export function maintenanceReport(subject: string, { reason, since }: Maintenance): CheckReport {
  const ofNode = subject === nodeSubject;
  return {
    id: ofNode ? nodeCheckId : `${serviceCheckPrefix}${subject}`,
    name: `${ofNode ? 'Node' : 'Service'} Maintenance Mode`,
    type: maintenanceType,
    status: 'critical',
    since,
    summary: reason,
    ...(ofNode ? { ofNode } : {}),
  };
}

/** The service or node whose maintenance this check is; undefined for other checks. */
export function maintenanceSubject(checkId: string): string | undefined {
  if (checkId === nodeCheckId) return nodeSubject;
  return checkId.startsWith(serviceCheckPrefix) ? checkId.slice(serviceCheckPrefix.length) : undefined;
}

/** The modes that the record of an instance shows, by subject. */
export function maintenanceIn({ checks }: Instance): ReadonlyMap<string, Maintenance> {
  return new Map(
    checks.flatMap(({ id, output, since = 0 }) => {
      const subject = maintenanceSubject(id);
      return subject === undefined ? [] : [[subject, { reason: output, since }] as const];
    }),
  );
}
