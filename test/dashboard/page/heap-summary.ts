// Names what grows in a page: sums a heap snapshot of V8 by kind of object, and compares two.
// V8 describes the format in src/profiler/heap-snapshot-generator.h.

interface HeapSnapshot {
  readonly snapshot: {
    readonly meta: { readonly node_fields: readonly string[]; readonly node_types: readonly [readonly string[]] };
  };
  /** One number for each field of each node. */
  readonly nodes: readonly number[];
  readonly strings: readonly string[];
}

/** Bytes by kind: the name of a class, or `(string)`. */
export type HeapSummary = ReadonlyMap<string, number>;

export function summarizeHeap(json: string): HeapSummary {
  const { snapshot, nodes, strings } = JSON.parse(json) as HeapSnapshot;
  const { node_fields: fields, node_types: types } = snapshot.meta;
  const [typeAt, nameAt, sizeAt] = ['type', 'name', 'self_size'].map((field) => fields.indexOf(field));
  const bytes = new Map<string, number>();
  for (let node = 0; node < nodes.length; node += fields.length) {
    const type = types[0][nodes[node + typeAt!]!]!;
    // The names of other nodes are their contents.
    const kind = type === 'object' || type === 'native' ? strings[nodes[node + nameAt!]!]! : `(${type})`;
    bytes.set(kind, (bytes.get(kind) ?? 0) + nodes[node + sizeAt!]!);
  }
  return bytes;
}

/** The kinds that grew most: `+0.41 MB  Array`. */
export function growth(before: HeapSummary, after: HeapSummary, count: number): readonly string[] {
  return [...after]
    .map(([kind, bytes]) => ({ kind, bytes: bytes - (before.get(kind) ?? 0) }))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, count)
    .map(({ kind, bytes }) => `+${(bytes / 1e6).toFixed(2)} MB  ${kind}`);
}
