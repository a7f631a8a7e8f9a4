// The entry points for browsing services (RFC 6763 sections 9 and 11): `_services._dns-sd._udp`
// lists every `_web._tcp.service`; `b`, `db` and `lb` lead to `service`. These names exist at the
// domain and below `service`.

import { transportOf } from '../registry/catalog/service-entry.ts';
import { asAnswered } from '../registry/resolve/selector.ts';
import type { Name } from './name.ts';
import { bare, emptyOwner, type Owner, owner, type Sources } from './owner.ts';
import { RecordType } from './protocol.ts';
import type { AnswerRecord } from './record.ts';
import { pointerRecord, transportName } from './service-records.ts';

const browseLabels = new Set(['b', 'db', 'lb']);

/** `labels` are the labels above `_udp`. */
export function browseOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const { zone, catalog } = sources;
  if (labels.length === 0 || (labels.length === 1 && labels[0] === '_dns-sd')) return emptyOwner(catalog);
  if (labels.length > 2 || labels[1] !== '_dns-sd') return undefined;
  if (browseLabels.has(labels[0]!)) {
    return owner(catalog, (type) => bare([pointerRecord(name, zone.ttlSeconds, zone.services)], type));
  }
  if (labels[0] !== '_services') return undefined;
  return owner(catalog, (type) => (type === RecordType.PTR ? serviceTypeRecords(sources, name) : []));
}

function serviceTypeRecords({ zone, registry, remote }: Sources, name: Name): AnswerRecord[] {
  const records: AnswerRecord[] = [];
  const catalog = registry.list('everything');
  for (const entry of catalog?.services() ?? []) {
    const { serving } = asAnswered(entry, catalog!.routing.policyOf(entry.label));
    const transports = new Set(
      serving.filter(({ instance }) => registry.sees(instance)).map(({ instance }) => transportOf(instance)),
    );
    for (const transport of transports) {
      const target = transportName(zone, entry.label, transport, remote);
      records.push({ record: pointerRecord(name, zone.ttlSeconds, target), glue: [] });
    }
  }
  return records;
}
