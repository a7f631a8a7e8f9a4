// Reads the registry: the instances of one service or of all, page by page at one revision, and the
// entries that cannot be parsed. A catalog applies holds, drains and intentions, as on a host.

import { eachKey, type ReadPage } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { isUnchecked } from '../../registry/overview/instance-state.ts';
import { drainedPrefix, nodeDrainRecords } from '../../registry/records/drains/drained-instances.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { instanceRecords } from '../../registry/records/instances/instance-value.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import {
  instanceKey,
  type KeyLayout,
  parseKey,
  rollcallLayout,
  servicePrefix,
} from '../../registry/records/layouts/key-layout.ts';
import { heldKey, heldPrefix } from '../../registry/records/leases/held-record.ts';
import { policyRecords } from '../../registry/records/routing/service-policy.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { asAnswered } from '../../registry/resolve/selector.ts';
import { askCluster } from '../cluster-call.ts';
import { ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';

export const namePageKeys = 10_000;

export interface ListedInstance {
  /** If its lease has expired, but it is still returned: the key of the hold. */
  readonly key: string;
  readonly instance: Instance;
  /** 0 if the key has no lease: it then stays until it is deleted. */
  readonly lease: bigint;
  /** Just registered, and its checks have no result yet. */
  readonly isUnchecked: boolean;
}

export interface UnreadableInstance {
  readonly key: string;
  readonly problem: string;
}

export interface RegistryContent {
  readonly instances: readonly ListedInstance[];
  readonly unreadable: readonly UnreadableInstance[];
}

export interface Rows {
  readonly rows: readonly KeyValue[];
  readonly revision: number;
}

/** What the catalog gets besides the instances: the keys below `prefixes`, and room for other `layouts`. */
export interface CatalogExtras {
  readonly prefixes?: readonly string[];
  readonly layouts?: readonly KeyLayout[];
}

export type ReadRegistry = RegistryContent & { readonly catalog: Catalog };

/** Reads all services, or one, in key order; held instances come last. */
export async function readRegistry(
  session: Session,
  service?: string,
  extras: CatalogExtras = {},
): Promise<ReadRegistry> {
  const { rows, revision } = await readServiceRows(session, service);
  return registryOf({ rows: [...(await readRoutingRows(session, extras, revision)), ...rows], revision }, extras);
}

/** What a catalog needs besides `readServiceRows`. */
export async function readRoutingRows(session: Session, extras: CatalogExtras, revision: number): Promise<KeyValue[]> {
  const prefixes = new Set([
    policyRecords.prefix,
    rulesRecords.prefix,
    intentionRecords.prefix,
    ...(extras.prefixes ?? []),
  ]);
  return (await Promise.all(Array.from(prefixes, (prefix) => readRowsIfAllowed(session, prefix, revision)))).flat();
}

export function registryOf({ revision, rows }: Rows, { layouts = [] }: CatalogExtras): ReadRegistry {
  const layout = rollcallLayout();
  const catalog = new Catalog([layout, ...layouts]);
  catalog.load(layout, rows, revision);
  const leases = new Map(rows.map(({ key, lease }) => [key.toString(), lease]));
  const answered = [...catalog.services()].flatMap((entry) => [...asAnswered(entry, catalog).members()]);
  const instances = answered.map((entry): ListedInstance => {
    const { instance } = entry;
    const isHeld = instance.hold !== undefined;
    const key = (isHeld ? heldKey : instanceKey)(instance.service, instance.slot);
    return { key, instance, lease: isHeld ? 0n : leases.get(key)!, isUnchecked: !isHeld && isUnchecked(entry) };
  });
  const places = new Map([...leases.keys()].map((key, place) => [key, place]));
  return {
    catalog,
    instances: instances.sort((a, b) => places.get(a.key)! - places.get(b.key)!),
    unreadable: [...catalog.unreadable()]
      .filter(({ key }) => key.startsWith(instanceRecords.prefix))
      .map(({ key, problem }) => ({ key, problem })),
  };
}

/** What a catalog needs for all services or one, at one revision: instances, holds and drains. */
export async function readServiceRows(session: Session, service?: string, atRevision = 0): Promise<Rows> {
  const prefix = service === undefined ? instanceRecords.prefix : servicePrefix(service);
  const { rows, revision } = await readRows(session, prefix, atRevision);
  return { rows: [...rows, ...(await readMarkRows(session, service, revision))], revision };
}

/** The holds and the drains of all services or one. */
export async function readMarkRows(
  session: Session,
  service: string | undefined,
  revision: number,
): Promise<KeyValue[]> {
  const [held, marks, nodeMarks] = await Promise.all([
    readRows(session, heldPrefix(service), revision),
    readRows(session, drainedPrefix(service), revision),
    readRowsIfAllowed(session, nodeDrainRecords.prefix, revision),
  ]);
  return [...held.rows, ...marks.rows, ...nodeMarks];
}

/** Like `readRows`, for keys that a hand-made role may not cover. */
export async function readRowsIfAllowed(
  session: Session,
  prefix: string,
  atRevision = 0,
): Promise<readonly KeyValue[]> {
  return (await ifAllowed(readRows(session, prefix, atRevision)))?.rows ?? [];
}

/** Reads everything below a prefix, at one revision; default: the present one. */
export async function readRows(session: Session, prefix: string, atRevision = 0): Promise<Rows> {
  const rows: KeyValue[] = [];
  const range = { ...prefixRange(prefix), revision: atRevision };
  return { rows, revision: await eachKey(pagesOf(session), range, (kv) => rows.push(kv)) };
}

/** The names of all services. Reads only keys. */
export async function readServiceNames(session: Session): Promise<string[]> {
  const names = new Set<string>();
  await eachKey(pagesOf(session), { ...instanceRecords.range, limit: namePageKeys, keysOnly: true }, (kv) => {
    const parsed = parseKey(kv.key.toString());
    if (parsed.kind === 'instance') names.add(parsed.service);
  });
  return [...names];
}

export function pagesOf(session: Session): ReadPage {
  return (request) => askCluster(session, 'range', request);
}
