// What a sync keeps in the cluster besides its instances. The sync `prod` registers as the node
// `prod.sync`, so its keys and its rights are separate from those of every host and every other sync.
// The key `leader` is under a short lease of the copy that writes, and `status` under that of the instances.

import { syncsPrefix } from '../key-kinds.ts';
import { labelProblem } from '../names/dns-label.ts';
import { parseFields } from '../stored-json.ts';

/** The `holder` of a sync's lease. */
export const syncHolder = 'sync';
/** Each service is a permission, and each grant rewrites the whole role on every member. */
export const syncServicesMax = 3_000;
const problemsMax = 10;
const textCharsMax = 400;

export const syncPrefix = (node: string): string => `${syncsPrefix}${node}/`;
export const syncLeaderKey = (node: string): string => `${syncPrefix(node)}leader`;
export const syncStatusKey = (node: string): string => `${syncPrefix(node)}status`;
export const syncListPrefix = (node: string, list: string): string => `${syncPrefix(node)}${list}/`;
/** The name of a list. */
export const copiedNodes = 'nodes';

/** Why a sync cannot have this name, or undefined. `what` begins the text. */
export function syncNameProblem(what: string, name: string): string | undefined {
  // Readers take node names that differ only in case for the same.
  return labelProblem(what, name) ?? (name === name.toLowerCase() ? undefined : `${what} must be in lower case`);
}

export interface SyncStatus {
  /** The revision at which the copy that has written this was elected. */
  readonly term: number;
  /** Identifies the system that the instances come from; absent if that cannot be told. */
  readonly source?: string | undefined;
  /** Why the source cannot be read. */
  readonly trouble?: string | undefined;
  /** The first of those things that are not synced as their owners have asked. */
  readonly problems: readonly string[];
  readonly problemCount: number;
  /** It also writes our instances into that system. */
  readonly exports?: true | undefined;
  /** It is a bridge that says whether Consul still returns a drained instance. Those of 0.3.0 do not. */
  readonly reportsDrains?: true | undefined;
}

export function formatSyncStatus({ trouble, problems, ...rest }: SyncStatus): string {
  const cut = (text: string): string => text.slice(0, textCharsMax);
  const first = problems.slice(0, problemsMax).map(cut);
  return JSON.stringify({ ...rest, trouble: trouble && cut(trouble), problems: first });
}

/** Undefined if the value is not a status. */
export function parseSyncStatus(value: Buffer | undefined): SyncStatus | undefined {
  const fields = parseFields(value);
  const { term, source, trouble, problems, problemCount, exports, reportsDrains } = fields;
  if (typeof term !== 'number') return undefined;
  return {
    term,
    source: typeof source === 'string' ? source : undefined,
    trouble: typeof trouble === 'string' ? trouble : undefined,
    problems: Array.isArray(problems) ? problems.map(String) : [],
    problemCount: Number(problemCount) || 0,
    ...(exports === true && { exports }),
    ...(reportsDrains === true && { reportsDrains }),
  };
}
