// Finds what would be lost with Consul: the services, keys and prepared queries that only it has. It reads
// Consul itself, because the bridge is stopped, and its copies may be old or gone. What the token cannot see
// counts as a loss, unless an index shows that nothing has changed since `--copy-keys`.

import { ConsulError } from '../../common/consul/consul-api.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { readKeys } from '../../registry/kv/kv-reads.ts';
import { copiedQueries, listedQueries } from '../../registry/queries/consul-queries.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { isInMaintenance } from '../../registry/records/instances/verdict.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { shownNodeOf } from '../../registry/records/nodes/node.ts';
import {
  copiedServiceRecords,
  type KeysRecord,
  keysCopiedRecords,
  serversService,
} from '../../registry/records/sync/consul-bridge.ts';
import { orExit } from '../exit-error.ts';
import { readRows } from '../reads/registry-read.ts';
import { readRoutingIfAllowed } from '../reads/routing-read.ts';
import { readConsulKeys, readKeysIndex } from './consul-keys.ts';
import { placeInConsul, readConsulNodes } from './consul-services.ts';
import { type Bridge, fromConsul } from './mode.ts';
import { keyText, listLines } from './name-list.ts';
import { refusal } from './refusal.ts';
import { readStoredKeys } from './stored-keys.ts';
import { doubtAboutLists } from './whole-lists.ts';

const management = 'run this again with a management token in --consul-token-file';

interface Loss {
  readonly items: readonly string[];
  readonly advice: string;
}

/** An instance in Consul. */
interface Original extends Pick<Instance, 'address' | 'id' | 'node' | 'port' | 'service'> {
  readonly isServing: boolean;
  readonly advice: string;
}

/** Throws an ExitError if something would be lost. With `isForced`, it only warns. `instances`: all of ours. */
export async function refuseLosses(bridge: Bridge, instances: readonly Instance[], isForced: boolean): Promise<void> {
  const { session } = bridge;
  const found = await findLosses(bridge, instances).catch((error: unknown) => [
    { items: [`the two sides could not be compared: ${messageOf(error)}`], advice: 'correct that' },
  ]);
  const losses = found.filter(({ items }) => items.length > 0);
  if (losses.length === 0) return;
  if (isForced) session.out.complain('Warning: clients of Rollcall will not find what only Consul has:');
  for (const { advice, items } of losses)
    for (const line of [...listLines(items), ...(isForced ? [] : [`    -> ${advice}`])]) session.out.complain(line);
  if (isForced) return;
  const forced = 'if you give up the move, or do not need them, add --force';
  throw refusal(session, `nothing was removed, because the above may exist only in Consul; ${forced}`);
}

async function findLosses(bridge: Bridge, instances: readonly Instance[]): Promise<readonly Loss[]> {
  const { consul, node, session } = bridge;
  const own = instances.filter((instance) => instance.node !== node);
  const silence = await silenceOf(bridge);
  if (silence !== undefined) {
    const unread = `cannot reach Consul, so its keys and whatever the bridge has not copied are unknown: ${silence}`;
    const copies = instances.filter((instance) => instance.node === node && instance.service !== serversService);
    const advice = 'start Consul and run this again, or register them with Rollcall';
    const originals = copies.map((it) => ({ ...it, node: shownNodeOf(it), isServing: isServing(it), advice }));
    const unknown = { items: [unread], advice: 'start Consul, or correct --consul-addr' };
    return [...lostServices(originals, own), await lostQueryCopies(bridge), unknown];
  }
  const doubt = await fromConsul(doubtAboutLists(consul));
  const [row] = (await orExit(readKeys(session.client, [keysCopiedRecords.key(node)]))).rows;
  const copied = keysCopiedRecords.parse(row?.value);
  const { changed, isFiltered, originals } = await readOriginals(bridge);
  const unseen = isFiltered ? 'the token may not read all nodes and services' : doubt;
  return [
    ...lostServices(originals, own),
    { items: changed, advice: 'run "rollcall sync consul --copy-services" again' },
    { items: unseen === undefined ? [] : [unseen], advice: management },
    await lostKeys(bridge, copied, doubt),
    ...(await lostQueries(bridge, copied)),
  ];
}

/** Why Consul cannot answer, or undefined. One that refuses the token does answer. */
function silenceOf({ consul }: Bridge): Promise<string | undefined> {
  return consul.request({ path: 'status/leader' }).then(
    ({ value }) => (value === '' ? 'it has no leader' : undefined),
    (error: unknown) => (error instanceof ConsulError && error.status < 500 ? undefined : messageOf(error)),
  );
}

/** Leaves out what `--copy-services` has taken over, because Rollcall's records decide about that. */
async function readOriginals({
  consul,
  node: syncNode,
  session,
}: Bridge): Promise<{ isFiltered: boolean; originals: readonly Original[]; changed: readonly string[] }> {
  const { isFiltered, nodes } = await fromConsul(readConsulNodes(consul));
  const below = copiedServiceRecords.key(syncNode);
  const copies = new Map((await readRows(session, below)).rows.map(({ key, value }) => [String(key), value]));
  const changed: string[] = [];
  const originals = nodes.flatMap(({ checks, hasAgent, node, services }) => {
    const failing = new Set(checks.filter(({ Status }) => Status === 'critical').map(({ ServiceID }) => ServiceID));
    const { taken } = copiedServiceRecords.parse(hasAgent ? undefined : copies.get(below + node.Node.toLowerCase()));
    for (const it of services) {
      if (taken.has(it.ID) && taken.get(it.ID) !== placeInConsul({ node }, it))
        changed.push(`instance ${it.Service}/${it.ID} on ${node.Node} was changed in Consul after --copy-services`);
    }
    return services
      .filter(({ ID }) => !taken.has(ID))
      .map(({ Address, ID, Port, Service }) => ({
        service: Service,
        id: ID,
        node: node.Node,
        address: Address || node.Address,
        port: Port,
        isServing: !failing.has('') && !failing.has(ID),
        advice: hasAgent
          ? 'run "rollcall host" with these services on their nodes; if a node is gone, run "consul force-leave -prune NODE"'
          : 'these are external services; take them over with "rollcall sync consul --copy-services"',
      }));
  });
  return { isFiltered, originals, changed };
}

/** An instance is here too if one of ours has its node and id, or its address and port. */
function lostServices(originals: readonly Original[], own: readonly Instance[]): readonly Loss[] {
  const fold = (...parts: readonly (string | number)[]): string => parts.join('\0').toLowerCase().replaceAll('/', '-');
  const namesOf = ({ address, id, node, port, service }: Omit<Original, 'advice' | 'isServing'>): string[] => [
    fold(service, node, id),
    fold(service, '', address, port),
  ];
  const services = new Set(own.map(({ service }) => fold(service)));
  // One that was taken out on purpose is no loss.
  const twins = own.filter((it) => isServing(it) || it.status === 'draining' || isInMaintenance(it));
  const known = new Set(twins.flatMap((it) => namesOf({ ...it, node: shownNodeOf(it) })));
  const byAdvice = new Map<string, string[]>();
  for (const original of originals) {
    const { advice, id, node, service } = original;
    const isAlone = !services.has(fold(service));
    if (!isAlone && (!original.isServing || namesOf(original).some((name) => known.has(name)))) continue;
    const item = isAlone
      ? `service ${service} has no instance in Rollcall; in Consul, it has ${id} on ${node}`
      : `instance ${service}/${id} on ${node} serves only in Consul`;
    if (byAdvice.get(advice)?.push(item) === undefined) byAdvice.set(advice, [item]);
  }
  return Array.from(byAdvice, ([advice, items]) => ({ advice, items }));
}

async function lostKeys(bridge: Bridge, copied: KeysRecord | undefined, doubt: string | undefined): Promise<Loss> {
  const { index, isFiltered } = await fromConsul(readKeysIndex(bridge.consul));
  if (index === copied?.index) return { items: [], advice: '' };
  if (isFiltered || doubt !== undefined) {
    const why = copied?.index === undefined ? 'may not all have been copied' : 'have changed since --copy-keys';
    return { items: [`Consul's keys ${why}, and the token may not read them all`], advice: management };
  }
  // A lower index is that of a Consul that was restored, or of another one.
  const since = copied?.index !== undefined && copied.index < index ? copied.index : undefined;
  const { keys, misnamed } = await fromConsul(readConsulKeys(bridge.consul));
  const stored = new Map((await orExit(readStoredKeys(bridge))).entries.map((entry) => [entry.key, entry]));
  const items = [...keys, ...misnamed].flatMap(({ flags, key, modifyIndex, value }) => {
    const ours = stored.get(key);
    if (modifyIndex <= (since ?? 0) || (ours?.flags === flags && ours.value.equals(value))) return [];
    if (since !== undefined) return `key ${keyText(key)} was written in Consul after --copy-keys`;
    return `key ${keyText(key)} ${ours === undefined ? 'is only in Consul' : 'has another value in Consul'}`;
  });
  if (copied === undefined) return { items, advice: 'copy the keys with "rollcall sync consul --copy-keys"' };
  const unknown = since === undefined ? 'unless they were changed or deleted in Rollcall on purpose, ' : '';
  return { items, advice: `${unknown}copy these keys with "consul kv export KEY" and "consul kv import"` };
}

/** One that is bound to a session ends with Consul's sessions anyway. */
async function lostQueries(bridge: Bridge, copied: KeysRecord | undefined): Promise<readonly Loss[]> {
  const { consul, session } = bridge;
  const { index, isFiltered, value } = await fromConsul(consul.request({ path: 'query?consistent' }));
  const { queries } = copiedQueries(value);
  const table = (await readRoutingIfAllowed(session)).table.queries;
  const items = listedQueries(value).flatMap((listed) => {
    const { ID, ModifyIndex, Name, Session } = listed;
    const ours = [table.withId(ID), table.named(Name)].find((query) => query !== undefined && !query.copiedBy);
    const subject = `prepared query ${quoted(Name || ID)}`;
    if (Session !== '') return [];
    if (ours === undefined) return `${subject} is only in Consul`;
    const isNewer = ModifyIndex > (copied?.queriesIndex ?? Number.POSITIVE_INFINITY);
    return isNewer && ours.value !== queries.get(ID)?.value ? `${subject} was changed in Consul after --copy-keys` : [];
  });
  // Another copy would also have to replace the keys that clients have written since.
  const advice =
    copied === undefined
      ? 'copy them with "rollcall sync consul --copy-keys"'
      : 'write them to /v1/query of a Rollcall host';
  const isWhole = !isFiltered || index === copied?.queriesIndex;
  return [
    { items, advice },
    { items: isWhole ? [] : ['Consul may have prepared queries that the token may not read'], advice: management },
  ];
}

async function lostQueryCopies({ node, session }: Bridge): Promise<Loss> {
  const table = (await readRoutingIfAllowed(session)).table.queries;
  const copies = table.all().filter(({ copiedBy, Session }) => copiedBy === node && Session === '');
  return {
    items: copies.map(({ id, Name }) => `prepared query ${quoted(Name || id)} is only in Consul`),
    advice: 'start Consul, and run "rollcall sync consul --copy-keys"',
  };
}
