// An instance has the status of its worst check, and is passing if it has none (Consul's rule, and
// the meaning of a plain `host:port` registration). The registry defines the statuses.

import { type CheckStatus, checkStatuses } from '../../registry/records/instances/instance.ts';

/** The worst of several statuses; passing if there are none. */
export function worstStatus(statuses: Iterable<CheckStatus>): CheckStatus {
  let worst = 0;
  for (const status of statuses) worst = Math.max(worst, checkStatuses.indexOf(status));
  return checkStatuses[worst] ?? 'passing';
}

export const maintenanceType = 'maintenance';
