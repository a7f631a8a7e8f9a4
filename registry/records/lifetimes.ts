// The lifetimes of keys. Each declaration has one, and ../sweep enforces those that have a `sweep`. The others
// need no task: the store ends a lease, or the writer deletes the key with its owner.

export const hourMs = 3_600_000;
export const dayMs = 24 * hourMs;

/** When the sweep deletes a key. */
export interface SweepRule {
  /**
   * The keys that own this one, such as `nodes/NODE`, where `NODE` is taken from this key. It stays while one exists.
   * A pattern that ends with `~` stands for all keys that begin so.
   */
  readonly owners?: readonly string[];
  /** For how long all owners must have been absent. Default: 0. */
  readonly absentMs?: number;
  /** The key stays for at least this long. Default: 0. */
  readonly ageMs?: number;
  /** The last key of the kind stays. */
  readonly keepsLast?: true;
  /** Above this number of keys, old ones are deleted early, unless one is the last report that a service is used. */
  readonly countMax?: number;
}

/** What ends the keys of a kind. */
export interface Lifetime {
  readonly by: 'lease' | 'owner' | 'age' | 'operator';
  /** Completes "it ends …". */
  readonly text: string;
  /** It also ends when its host is removed. */
  readonly withHost?: true;
  readonly sweep?: SweepRule;
}

/** A client may write such a key without a lease. Only an operator ends it then. */
export const withLease: Lifetime = { by: 'lease', text: "when the key's lease expires or is revoked" };
export const untilDeleted: Lifetime = { by: 'operator', text: 'when you delete the key' };
/** The number of such keys is fixed, and their writer replaces them. */
export const overwritten: Lifetime = {
  by: 'owner',
  text: 'at no set time; the number of these keys is fixed, and Rollcall overwrites them',
};

export function ownedBy(owner: string, sweep?: SweepRule): Lifetime {
  return { by: 'owner', text: `with ${owner}`, ...(sweep && { sweep }) };
}

export function latest(count: number): Lifetime {
  // `toLocaleString` would load ICU into every host.
  const digits = [...String(count)].map((digit, at, all) =>
    at > 0 && (all.length - at) % 3 === 0 ? `,${digit}` : digit,
  );
  return { by: 'age', text: `when the key is no longer among the newest ${digits.join('')} of its kind` };
}

/** `since` completes "35 days after …". */
export function aged(ageMs: number, since: string, sweep?: SweepRule): Lifetime {
  const time = ageMs > dayMs ? `${ageMs / dayMs} days` : `${ageMs / 60_000} minutes`;
  return { by: 'age', text: `${time} after ${since}`, sweep: { ...sweep, ageMs } };
}

export function orWithHost(lifetime: Lifetime): Lifetime {
  return { ...lifetime, text: `${lifetime.text}; also when the host is removed`, withHost: true };
}

/** For how long the cluster remembers what a host has used, or that a service has existed. It covers monthly jobs. */
export const usageAgeMaxMs: number = 35 * dayMs;

/** The key stays while the process `NODE~ROLE` runs. */
export const whileRunning: SweepRule = { owners: ['nodes/NODE', 'answering/ROLE-on-NODE~'] };
