// Opens the files of the audit log, and adds its numbers to the metrics.

import { type RoleEnvironment, StartError } from '../common/runtime/role.ts';
import { AuditFiles } from './audit/audit-files.ts';
import { AuditLog } from './audit/audit-log.ts';
import type { AuditOptions } from './audit/audited-service.ts';
import type { ServerMetrics } from './metrics/server-metrics.ts';
import type { ServerConfig } from './options/server-config.ts';

export interface OpenedAudit {
  /** Passed on to the core node. */
  readonly forNode: AuditOptions | undefined;
  close(): Promise<void>;
}

/** A node that shall record its calls, but cannot, does not start. */
export async function openAuditLog(
  { auditLog }: ServerConfig,
  { clock, log }: RoleEnvironment,
  { registry }: ServerMetrics,
): Promise<OpenedAudit> {
  if (auditLog === undefined) return { forNode: undefined, close: async () => {} };
  const disk = await AuditFiles.open(auditLog).catch((error: Error) => {
    throw new StartError(`--audit-log: ${error.message}`, { cause: error });
  });
  const audit = new AuditLog({ disk, clock, log });
  const { counts } = audit;
  registry.reads({
    name: 'rollcall_audit_entries_total',
    help: 'Entries added to the audit log.',
    type: 'counter',
    read: () => counts.entries,
  });
  registry.reads({
    name: 'rollcall_audit_lost_entries_total',
    help: 'Audit log entries that were dropped because too many entries were waiting to be written to disk.',
    type: 'counter',
    read: () => counts.lost,
  });
  return { forNode: { log: audit, reads: auditLog.reads }, close: () => audit.close() };
}
