// Consul's forms of names, so that its clients need not change: `web.service.dc1.D`, also with a
// tag or in the form of RFC 2782, `host-a.node.dc1.D`, and `0a000005.addr.dc1.D`. Newer versions
// write `dc1.dc.D`. Such a name is about that datacenter alone, whatever the policy of its service.

/** The kinds of names that may be followed by a datacenter, besides `_web._tcp`. */
const kinds = new Set(['service', 'node', 'instance', 'addr', 'port', 'query', 'virtual']);

/** The labels of the same name without its datacenter. */
export function withoutDatacenter(labels: readonly string[], datacenter: string): readonly string[] {
  const count = datacenterLabels(labels, datacenter);
  return count > 0 && isKind(labels.at(-1 - count) ?? '') ? labels.slice(0, -count) : labels;
}

function isKind(label: string): boolean {
  return kinds.has(label) || label.startsWith('_');
}

/** Whether the name is that of the datacenter itself, or of all of them. */
export function isDatacenter(labels: readonly string[], datacenter: string): boolean {
  if (labels.length === 0) return false;
  return (labels.length === 1 && labels[0] === 'dc') || labels.length === datacenterLabels(labels, datacenter);
}

/** The label in the place of a datacenter. It may be anything else. */
export function datacenterIn(labels: readonly string[]): string {
  const last = labels.at(-1);
  // A datacenter may be called `port`, but `grpc.port` is not about it.
  if (last === 'port' && labels.length > 1 && !isKind(labels.at(-2)!)) return '';
  return (last === 'dc' ? labels.at(-2) : last) ?? '';
}

function datacenterLabels(labels: readonly string[], datacenter: string): number {
  if (labels.at(-1) === datacenter) return 1;
  return labels.at(-1) === 'dc' && labels.at(-2) === datacenter ? 2 : 0;
}
