// The names of prepared queries. One without a result does not exist, as in Consul.
//
//   geo-db.query         A AAAA SRV; the name may have dots
//   _geo-db._tcp.query   the same, with any protocol

import { parseDuration } from '../../common/runtime/units.ts';
import { partOf, type Selection } from '../../registry/catalog/selection.ts';
import { shownNodeOf } from '../../registry/records/nodes/node.ts';
import { bestOf } from '../../registry/resolve/shares.ts';
import type { Name } from '../wire/name.ts';
import { emptyOwner, type Owner, owner, type Sources } from './owner.ts';
import { placeRecords } from './service-owners.ts';
import { dependenciesOf } from './service-records.ts';

const priorityMax = 0xffff;

/** `labels` are the labels above `query`. */
export function queryOwner(all: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [first = '', last = ''] = [labels[0], labels.at(-1)];
  if (labels.length === 0 || (labels.length === 1 && last.startsWith('_'))) return emptyOwner(undefined);
  const isSrvForm = first.startsWith('_') && last.startsWith('_');
  const asked = isSrvForm ? labels.slice(0, -1).join('.').slice(1) : labels.join('.');
  const { execution, selection: found } = all.registry.execute(asked) ?? {};
  if (execution === undefined || found === undefined || found.size === 0) {
    return all.registry.list('routing')?.routing.queries.hasNameBelow(asked) ? emptyOwner(undefined) : undefined;
  }
  const { DNS, Token } = execution.query;
  const ttlSeconds = DNS.TTL === '' ? all.zone.ttlSeconds : Math.floor(parseDuration(DNS.TTL)! / 1000);
  const sources = { ...all, zone: { ...all.zone, ttlSeconds }, hasAddressTargets: true };
  const selection = nearestFirst(found, execution.near);
  // Nothing tells the cache when the rights of the query's token change.
  const dependsOn = Token === '' ? dependenciesOf(sources, selection) : undefined;
  return owner(dependsOn, (type) => placeRecords({ sources, name, selection }, type));
}

/** Clients follow priorities, so the instances on other nodes get the next one. Being near promotes no standby. */
function nearestFirst(selection: Selection, near: string | undefined): Selection {
  if (near === undefined) return selection;
  const members = [...selection.members()];
  const best = new Set(bestOf(selection.serving));
  const isNear = members.map((member) => best.has(member) && shownNodeOf(member.instance).toLowerCase() === near);
  if (!isNear.includes(true)) return selection;
  const ranked = members.map((member, at) => {
    const priority = Math.min(member.instance.priority + 1, priorityMax);
    return isNear[at] ? member : { ...member, instance: { ...member.instance, priority } };
  });
  return partOf(selection, ranked);
}
