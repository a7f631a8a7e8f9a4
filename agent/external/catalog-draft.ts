// Nodes, services and checks in Consul's transactions. Like external-nodes.ts, but the caller
// writes the changes, together with those of keys. Each operation sees the changes of those before
// it.

import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { Revisions } from '../../registry/catalog/selection.ts';
import { instanceKey, nodeKey } from '../../registry/model/key-layout.ts';
import { nodeChecks, nodeEntry, serviceChecks, serviceEntry } from '../api/catalog-shapes.ts';
import { ConsulFields } from '../definitions/consul-fields.ts';
import type { TxnParts } from '../kv/txn-parts.ts';
import { type ExternalNode, withoutRemoved, withRegistration } from './external-node.ts';
import { changeOf, readBody, type StoredNode, storedNode } from './external-nodes.ts';
import { readExternalRegistration, readExternalRemoval } from './read-external.ts';

export const catalogKinds = ['Node', 'Service', 'Check'] as const;

export interface CatalogOperation {
  readonly kind: (typeof catalogKinds)[number];
  /** What the client sent for this kind: `Verb`, and what the verb needs. */
  readonly fields: ConsulFields;
}

type Entry = Readonly<Record<string, unknown>>;

interface DraftNode {
  readonly before: StoredNode;
  after: ExternalNode;
}

export class CatalogDraft {
  readonly #catalog: Catalog;
  readonly #wallMs: number;
  readonly #datacenter: string;
  /** By name in lower case. */
  readonly #nodes = new Map<string, DraftNode>();

  constructor(catalog: Catalog, wallMs: number, datacenter: string) {
    this.#catalog = catalog;
    this.#wallMs = wallMs;
    this.#datacenter = datacenter;
  }

  /**
   * Returns why the operation fails, or its result, which depends on the revision at which the
   * changes are written. Throws a Refusal for fields that are wrong in themselves.
   */
  run({ kind, fields }: CatalogOperation): string | ((revision: number) => Entry | undefined) {
    const datacenter = this.#datacenter;
    const target = new ConsulFields(fields.get(kind));
    const name = String((kind === 'Service' ? fields : target).get('Node') ?? '');
    // The default is the name.
    const [idField, nameField] = kind === 'Check' ? ['CheckID', 'Name'] : ['ID', 'Service'];
    const id = kind === 'Node' ? name : String(target.get(idField) ?? target.get(nameField) ?? '');
    const verb = String(fields.get('Verb') ?? '');
    const node = this.#node(name);
    const what = `${kind.toLowerCase()} ${JSON.stringify(id)}`;
    const found = entryIn(node, { kind, id, revision: 0, datacenter });
    if (/cas$/.test(verb) && Number(found?.ModifyIndex ?? 0) !== Number(target.get('ModifyIndex') ?? 0)) {
      return `failed to ${verb === 'cas' ? 'set' : 'delete'} ${what}, index is stale`;
    }
    if (verb === 'get') {
      if (found === undefined)
        return `${what}${kind === 'Node' ? '' : ` on node ${JSON.stringify(name)}`} doesn't exist`;
    } else if (verb === 'set' || verb === 'cas') {
      if (node.before.node !== undefined && node.before.node.external === undefined) {
        return `failed to set ${what}: an agent registers what is on node ${JSON.stringify(name)}`;
      }
      if (kind !== 'Node' && node.after.node === undefined) {
        return `failed to set ${what}: Node: there is no node ${JSON.stringify(name)}`;
      }
      const registration = readBody(registrationOf(kind, name, fields, target), readExternalRegistration);
      const { after, problem } = withRegistration(node.after, registration, this.#wallMs);
      if (after === undefined) return `failed to set ${what}: ${problem}`;
      node.after = after;
    } else if (verb === 'delete' || verb === 'delete-cas') {
      const part = kind === 'Node' ? {} : { [`${kind}ID`]: id };
      node.after = withoutRemoved(node.after, readBody({ Node: name, ...part }, readExternalRemoval), this.#wallMs);
      return () => undefined;
    } else {
      return `unknown ${kind} verb ${JSON.stringify(verb)}`;
    }
    const { before, after } = node;
    return (revision) => entryIn({ before, after }, { kind, id, revision, datacenter });
  }

  /** What writes the changes, unless others have changed the same. */
  get parts(): TxnParts {
    const changes = [...this.#nodes.values()].map(({ before, after }) => changeOf(before, after));
    return { compare: changes.flatMap((each) => each.compare), success: changes.flatMap((each) => each.success) };
  }

  #node(name: string): DraftNode {
    const key = name.toLowerCase();
    let node = this.#nodes.get(key);
    if (node === undefined) {
      const before = storedNode(this.#catalog, name);
      node = { before, after: before };
      this.#nodes.set(key, node);
    }
    return node;
  }
}

/** The same as a body of `catalog/register`. */
function registrationOf(
  kind: CatalogOperation['kind'],
  name: string,
  fields: ConsulFields,
  target: ConsulFields,
): Readonly<Record<string, unknown>> {
  if (kind !== 'Node') return { Node: name, SkipNodeUpdate: true, [kind]: fields.get(kind) };
  const [ID, Address, TaggedAddresses, NodeMeta] = ['ID', 'Address', 'TaggedAddresses', 'Meta'].map((field) =>
    target.get(field),
  );
  return { Node: name, ID, Address, TaggedAddresses, NodeMeta };
}

interface Wanted {
  readonly kind: CatalogOperation['kind'];
  readonly id: string;
  /** For what has changed. */
  readonly revision: number;
  readonly datacenter: string;
}

/** A node, service or check in Consul's format. */
function entryIn({ before, after }: DraftNode, { kind, id, revision, datacenter }: Wanted): Entry | undefined {
  if (after.node === undefined) return undefined;
  const changed = { createRevision: revision, modRevision: revision };
  const revisionsOf = (key: string, isSame: boolean): Revisions => {
    const { createRevision, modRevision } = before.revisions.get(key) ?? changed;
    return { createRevision, modRevision: isSame ? modRevision : revision };
  };
  const node = { ...after.node, ...revisionsOf(nodeKey(after.node.name), after.node === before.node) };
  if (kind === 'Node') return nodeEntry(node, datacenter);
  const members = [...after.instances.values()].map((instance) => {
    const key = instanceKey(instance.service, instance.slot);
    return { instance, ...revisionsOf(key, instance === before.instances.get(instance.id)) };
  });
  if (kind === 'Service') {
    const member = members.find(({ instance }) => instance.id === id);
    return member && serviceEntry(member, node);
  }
  const checks = [...nodeChecks(node, node.checks), ...members.flatMap((member) => serviceChecks(member, node))];
  const check = checks.find(({ CheckID }) => CheckID === id);
  // Consul has an empty list in all other answers.
  return check?.ServiceID === '' ? { ...check, ServiceTags: null } : check;
}
