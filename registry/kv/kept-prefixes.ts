// Finds the parts of a deleted tree whose earlier values hosts keep.

/** The parts of `trees` that are `chosen`, as prefixes that do not overlap. */
export function chosenParts({ chosen, trees }: Record<'chosen' | 'trees', readonly string[]>): readonly string[] {
  const shared = trees.flatMap((tree) =>
    chosen.flatMap((prefix) => (prefix.startsWith(tree) ? prefix : tree.startsWith(prefix) ? tree : [])),
  );
  const parts = [...new Set(shared)];
  return parts.filter((part) => !parts.some((other) => other !== part && part.startsWith(other)));
}
