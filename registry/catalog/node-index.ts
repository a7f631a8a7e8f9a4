// The nodes of a catalog by name. Case does not count, as in Consul. In DNS, a name with dots also
// has a single label, which gives way to a node that really has that name.
//
// Worked example: with the nodes `db1.east` and `db1-east`, each name finds its own node. Without
// the second one, the DNS name `db1-east` finds the first.

import { dnsLabel, namesBelow } from '../records/names/dns-label.ts';
import type { Node } from '../records/nodes/node.ts';

/** As many as a DNS name can have (RFC 1035 section 2.3.4). */
const labelsMax = 127;

export class NodeIndex<N extends Node> {
  /** Nearly always one node for each label. The newest record is the last. */
  readonly #byLabel = new Map<string, readonly N[]>();
  /** Numbers of nodes with dots in their names, by the names above theirs: `.example.com`. */
  readonly #above = new Map<string, number>();

  add(node: N): void {
    const label = dnsLabel(node.name);
    this.#byLabel.set(label, [...(this.#byLabel.get(label) ?? []), node]);
    this.#countAbove(node, 1);
  }

  remove(node: N): void {
    const label = dnsLabel(node.name);
    const others = (this.#byLabel.get(label) ?? []).filter((each) => each !== node);
    if (others.length === 0) this.#byLabel.delete(label);
    else this.#byLabel.set(label, others);
    this.#countAbove(node, -1);
  }

  named(name: string): N | undefined {
    return newest(this.#byLabel.get(dnsLabel(name)) ?? [], name);
  }

  /** `name` has the labels before `node`, in lower case. */
  inDns(name: string): N | undefined {
    const nodes = this.#byLabel.get(dnsLabel(name)) ?? [];
    return newest(nodes, name) ?? nodes.findLast((node) => dnsNamesOf(node).includes(name));
  }

  /** Whether the names of any nodes end with `.name`. */
  hasBelow(name: string): boolean {
    return this.#above.has(`.${name}`);
  }

  *all(): Generator<N> {
    for (const nodes of this.#byLabel.values()) {
      for (const node of nodes) if (nodes.length === 1 || newest(nodes, node.name) === node) yield node;
    }
  }

  #countAbove(node: N, by: 1 | -1): void {
    for (const name of namesBelow(node.name, labelsMax)) {
      if (!name.startsWith('.')) continue;
      const count = (this.#above.get(name) ?? 0) + by;
      if (count === 0) this.#above.delete(name);
      else this.#above.set(name, count);
    }
  }
}

/** The names of a node before `node` in DNS, the closest to its own name first. */
export function dnsNamesOf({ name }: Node): readonly string[] {
  return namesBelow(name, labelsMax).slice(0, 2).reverse();
}

function newest<N extends Node>(nodes: readonly N[], name: string): N | undefined {
  const hasName = (node: N): boolean => node.name === name || node.name.toLowerCase() === name.toLowerCase();
  return nodes.findLast((node) => node.external?.isCopy !== true && hasName(node)) ?? nodes.findLast(hasName);
}
