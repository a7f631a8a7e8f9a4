// The prefixes of Consul's KV whose earlier values hosts keep: `{"prefixes":["config/"]}`, in latin1. Pure.

import { parseFields } from '../records/stored-json.ts';

/** Hosts read the record with every change. */
export const keptPrefixesBytesMax = 4_096;

export function parseKeptPrefixes(value: Buffer | undefined): readonly string[] {
  const prefixes = value && parseFields(value.toString()).prefixes;
  return Array.isArray(prefixes) ? prefixes.filter((prefix) => typeof prefix === 'string') : [];
}

/** The parts of `trees` that are `chosen`, as prefixes that do not overlap. */
export function chosenParts({ chosen, trees }: Record<'chosen' | 'trees', readonly string[]>): readonly string[] {
  const shared = trees.flatMap((tree) =>
    chosen.flatMap((prefix) => (prefix.startsWith(tree) ? prefix : tree.startsWith(prefix) ? tree : [])),
  );
  const parts = [...new Set(shared)];
  return parts.filter((part) => !parts.some((other) => other !== part && part.startsWith(other)));
}
