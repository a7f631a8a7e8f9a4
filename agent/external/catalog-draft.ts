// Nodes, services and checks in Consul's transactions. Like external-nodes.ts, but the caller
// writes the changes, together with those of keys. Each operation sees the changes of those before
// it.

import { toWrite } from '../../access/acl/rights.ts';
import type { Revisions } from '../../registry/catalog/selection.ts';
import { givenNameOf, type Instance } from '../../registry/records/instances/instance.ts';
import { instanceKey, nodeKey } from '../../registry/records/layouts/key-layout.ts';
import { ConsulFields, isUnused } from '../definitions/consul-fields.ts';
import type { FieldReader, Problem } from '../definitions/field-reader.ts';
import { warnOf } from '../definitions/idle-fields.ts';
import type { Caller } from '../requests/caller.ts';
import { nodeChecks, nodeEntry, serviceChecks, serviceEntry } from '../requests/catalog-shapes.ts';
import { changeNeeds, namedNeeds, removalNeeds } from './change-needs.ts';
import { type ExternalNode, type ExternalRemoval, withoutRemoved, withRegistration } from './external-node.ts';
import { readBody, setByAgent } from './external-nodes.ts';
import { readExternalRegistration, readExternalRemoval, scopeFields, vetEntry } from './read-external.ts';
import { changeOf, type NodeChange, type StoredNode } from './stored-node.ts';

export const catalogKinds = ['Node', 'Service', 'Check'] as const;

export interface CatalogOperation {
  readonly kind: (typeof catalogKinds)[number];
  /** What the client sent for this kind: `Verb`, and what the verb needs. */
  readonly fields: ConsulFields;
}

const nodeFields = ['ID', 'Address', 'TaggedAddresses', 'Meta'];
const knownOfNode = [...nodeFields, ...scopeFields, 'Node', 'Datacenter', 'Locality', 'CreateIndex', 'ModifyIndex'];

type Entry = Readonly<Record<string, unknown>>;

interface DraftNode {
  readonly before: StoredNode;
  after: ExternalNode;
}

/** The name of the node that an operation is about. */
export function nodeNameIn({ kind, fields }: CatalogOperation): string {
  return String((kind === 'Service' ? fields : new ConsulFields(fields.get(kind))).get('Node') ?? '');
}

/** What an operation removes; undefined if it has another verb. Throws a Refusal. */
export function removalIn(operation: CatalogOperation): ExternalRemoval | undefined {
  const { kind, fields } = operation;
  if (fields.get('Verb') !== 'delete' && fields.get('Verb') !== 'delete-cas') return undefined;
  const part = kind === 'Node' ? {} : { [`${kind}ID`]: idIn(operation) };
  return readBody({ Node: nodeNameIn(operation), ...part }, readExternalRemoval);
}

/** The default is the name. */
function idIn(operation: CatalogOperation): string {
  const { kind, fields } = operation;
  if (kind === 'Node') return nodeNameIn(operation);
  const target = new ConsulFields(fields.get(kind));
  const [idField, nameField] = kind === 'Check' ? ['CheckID', 'Name'] : ['ID', 'Service'];
  return String(target.get(idField) ?? target.get(nameField) ?? '');
}

export class CatalogDraft {
  /** The fields that have no effect. */
  readonly ignored: Problem[] = [];
  readonly #wallMs: number;
  readonly #datacenter: string;
  /** By name in lower case. */
  readonly #nodes: ReadonlyMap<string, DraftNode>;

  /** `stored`: every node that the operations name, by its name in lower case. */
  constructor(stored: ReadonlyMap<string, StoredNode>, wallMs: number, datacenter: string) {
    this.#nodes = new Map([...stored].map(([name, before]) => [name, { before, after: before }]));
    this.#wallMs = wallMs;
    this.#datacenter = datacenter;
  }

  /**
   * Returns why the operation fails, or its result, which depends on the revision at which the
   * changes are written. Throws a Refusal for fields that are wrong in themselves.
   */
  run(operation: CatalogOperation, caller: Pick<Caller, 'denial'>): string | ((revision: number) => Entry | undefined) {
    const { kind, fields } = operation;
    const datacenter = this.#datacenter;
    const target = new ConsulFields(fields.get(kind));
    const [name, id] = [nodeNameIn(operation), idIn(operation)];
    const verb = String(fields.get('Verb') ?? '');
    const node = this.#nodes.get(name.toLowerCase())!;
    const removal = removalIn(operation);
    this.#vet(operation, target, verb === 'set' || verb === 'cas');
    const what = `${kind.toLowerCase()} ${JSON.stringify(id)}`;
    const found = entryIn(node, { kind, id, revision: 0, datacenter });
    if (/cas$/.test(verb) && Number(found?.ModifyIndex ?? 0) !== Number(target.get('ModifyIndex') ?? 0)) {
      return `failed to ${verb === 'cas' ? 'set' : 'delete'} ${what}, index is stale`;
    }
    if (verb === 'get') {
      if (found === undefined)
        return `${what}${kind === 'Node' ? '' : ` on node ${JSON.stringify(name)}`} doesn't exist`;
    } else if (verb === 'set' || verb === 'cas') {
      if (kind !== 'Node' && node.after.node === undefined) {
        return `failed to set ${what}: Node: there is no node ${JSON.stringify(name)}`;
      }
      const registration = readBody(registrationOf(kind, name, fields, target), readExternalRegistration, this.ignored);
      const outcome = withRegistration(node.after, registration, this.#wallMs);
      if ('problem' in outcome) {
        const why = outcome.isOfAgent ? `an agent registers what is on node ${JSON.stringify(name)}` : outcome.problem;
        return `failed to set ${what}: ${why}`;
      }
      const denial = caller.denial(
        ...(kind === 'Node' ? [toWrite('node', node.after.node?.name ?? name)] : namedNeeds(node.after, registration)),
        ...changeNeeds(name, { before: node.after, after: outcome.after }),
      );
      if (denial !== undefined) return denial;
      this.ignored.push(...outcome.ignored.map(setByAgent));
      node.after = outcome.after;
    } else if (removal !== undefined) {
      const scope = scopeFields.find((field) => !isUnused(target.get(field)));
      if (scope !== undefined) return `failed to delete ${what}: ${scope} is not supported`;
      const denial = caller.denial(...removalNeeds(node.after, removal));
      if (denial !== undefined) return denial;
      node.after = withoutRemoved(node.after, removal, this.#wallMs);
      return () => undefined;
    } else {
      return `unknown ${kind} verb ${JSON.stringify(verb)}`;
    }
    const { before, after } = node;
    return (revision) => entryIn({ before, after }, { kind, id, revision, datacenter });
  }

  /** Throws a Refusal for unknown fields. A registration has the service or the check as it is, and its reader does the rest. */
  #vet({ kind, fields }: CatalogOperation, target: ConsulFields, isRegistration: boolean): void {
    const vet = (_: unknown, reader: FieldReader): true | undefined => {
      fields.refuse([], reader, ['Verb', 'Node', kind], []);
      if (kind === 'Node') target.refuse([kind], reader, knownOfNode, []);
      else if (!isRegistration) vetEntry(kind, fields.get(kind), [kind], reader);
      const placed = { fields: target, path: [kind], reader };
      if (!isRegistration) warnOf(placed, scopeFields);
      else if (kind === 'Node') {
        const ofOther = target.get('Datacenter') === this.#datacenter ? [] : ['Datacenter'];
        warnOf(placed, [...scopeFields, 'Locality', ...ofOther]);
      }
      return reader.problems.length === 0 || undefined;
    };
    readBody(undefined, vet, this.ignored);
  }

  /** What writes the changes, unless others have changed the same. */
  get parts(): NodeChange {
    const changes = [...this.#nodes.values()].map(({ before, after }) => changeOf(before, after));
    return {
      compare: changes.flatMap((each) => each.compare),
      success: changes.flatMap((each) => each.success),
      overrides: changes.flatMap((each) => each.overrides),
    };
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
  const [ID, Address, TaggedAddresses, NodeMeta] = nodeFields.map((field) => target.get(field));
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
    return member && ofService(member, serviceEntry(member, node));
  }
  const ofServices = members.flatMap((member) => serviceChecks(member, node).map((it) => ofService(member, it)));
  const checks = [...nodeChecks(node, node.checks), ...ofServices];
  const check = checks.find(({ CheckID }) => CheckID === id);
  // Consul has an empty list in all other answers.
  return check?.ServiceID === '' ? { ...check, ServiceTags: null } : check;
}

const givenNames = new WeakMap<object, string>();

/** The name by which ACLs know the service of a result; undefined for a node and its checks. */
export function serviceOfResult(entry: object): string | undefined {
  return givenNames.get(entry);
}

function ofService<Entry extends object>({ instance }: { readonly instance: Instance }, entry: Entry): Entry {
  givenNames.set(entry, givenNameOf(instance));
  return entry;
}
