// Dependencies, settings and callbacks for `Registrar`, and what it counts.

import type { Pace } from '../../common/client/pace.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { CallOrder } from './call-order.ts';
import type { InstanceDrainsOptions } from './instance-drains.ts';
import type { NameClaim } from './name-claim.ts';
import type { LeaseHolder } from './own-lease-record.ts';
import type { Publication } from './reconcile.ts';
import type { LeaseJournal } from './retired-leases.ts';
import type { TagOwner } from './shared-records.ts';

export interface Inheritance {
  /** The lease to continue, if that is possible. The journal has all leases, this one too. */
  readonly leaseId: bigint | undefined;
  /** The registrar takes the map over. */
  readonly publications: Map<string, Publication>;
}

export interface RegistrarOptions extends TaskEnvironment, Pick<InstanceDrainsOptions, 'isCopy' | 'isShuttingDown'> {
  /** No record is written before it has resolved. */
  readonly accepted?: Promise<void> | undefined;
  readonly service: Service;
  readonly leaseTtlSeconds: number;
  /** That of the process, which closes it; default: one of its own. */
  readonly pace?: Pace | undefined;
  readonly journal?: LeaseJournal;
  /** What the last owner has left in the cluster. Records that are still wanted are not put again. */
  readonly inherited?: Inheritance;
  /** For a long lease: it is renewed, and its keys are audited, as if this were its TTL. */
  readonly attentionSeconds?: number;
  /** Deletes the unwanted keys of earlier leases one by one, because revoking a long lease may be denied. */
  readonly deletesRetired?: boolean;
  /** Default: `allAtOnce`. */
  readonly order?: CallOrder;
  /** Who holds the lease. Without it, instances are dropped as soon as the lease expires. */
  readonly holder?: LeaseHolder;
  /** For an agent, which may have the name of another machine. */
  readonly claim?: NameClaim;
  /** Gets the tags that somebody else has given a shared record. */
  readonly tagOwner?: TagOwner;
  /** Called after each pass with the wanted keys that its user may not write. */
  readonly onDenied?: (keys: readonly string[]) => void;
  /** Called instead of a log line if the cluster refuses this user; see `refusalOf`. */
  readonly onRefused?: () => void;
  /** Called with each lease that the record for drains may use, and with undefined when it is lost. */
  readonly onLease?: ((leaseId: bigint | undefined) => void) | undefined;
}

export interface RegistrarCounters {
  puts: number;
  deletes: number;
  failures: number;
  leasesGranted: number;
  leasesLost: number;
  audits: number;
  /** Keys that an audit found damaged and that were put again. */
  repairs: number;
}
