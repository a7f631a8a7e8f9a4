// How far a host can rely on what it knows: two states, and the one function that moves them.
// DESIGN.md says what a host does in each. Times are of the monotonic clock. Pure.

/** The registry learns only after many seconds that the cluster has fallen silent. The reads for a plan show it sooner. */
const readGracePeriodMs = 500;
/** In this time, an agent recovers its registrations from the cluster, and the engine lists its containers. */
const catchUpMs = 4_000;

/** How well the host knows the cluster. */
export type View = 'behind' | 'reading' | 'current' | 'away';
/** Whose plan the kernel has. */
export type Charge = 'inherited' | 'catchingUp' | 'caughtUp' | 'own';
/** The callers and places that a plan needs. A machine without a guard needs `none`. */
export type Reads = 'none' | 'pending' | 'complete';

export interface Footing {
  readonly view: View;
  readonly charge: Charge;
  /** When the view `reading` becomes `away`. */
  readonly overdueAtMs: number;
  /** When the charge `catchingUp` becomes `caughtUp`. */
  readonly caughtUpAtMs: number;
}

export interface SyncObservation {
  readonly registry: 'loading' | 'live' | 'failed';
  readonly reads: Reads;
  /** The kernel has a plan of this process, or none. */
  readonly hasOwnPlan: boolean;
  readonly nowMs: number;
}

const never = Number.POSITIVE_INFINITY;

export const firstFooting: Footing = { view: 'behind', charge: 'inherited', overdueAtMs: never, caughtUpAtMs: never };

export function nextFooting(last: Footing, seen: SyncObservation): Footing {
  const view = nextView(last, seen);
  const charge = nextCharge(last, view, seen);
  return {
    view,
    charge,
    overdueAtMs: view === 'reading' ? Math.min(last.overdueAtMs, seen.nowMs + readGracePeriodMs) : never,
    caughtUpAtMs: charge === 'catchingUp' ? Math.min(last.caughtUpAtMs, seen.nowMs + catchUpMs) : never,
  };
}

function nextView({ overdueAtMs, view }: Footing, { nowMs, reads, registry }: SyncObservation): View {
  if (registry === 'failed') return 'away';
  if (registry === 'live' && reads !== 'pending') return reads === 'complete' ? 'current' : 'behind';
  if (view === 'away' || nowMs >= overdueAtMs) return 'away';
  return registry === 'live' ? 'reading' : 'behind';
}

function nextCharge({ caughtUpAtMs, charge }: Footing, view: View, { hasOwnPlan, nowMs }: SyncObservation): Charge {
  if (hasOwnPlan) return 'own';
  if (charge === 'inherited' && view === 'current') return 'catchingUp';
  return nowMs >= caughtUpAtMs ? 'caughtUp' : charge;
}
