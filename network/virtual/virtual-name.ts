// What a virtual address stands for, and how an entry of the table is stored. Later releases read
// this form. It is short, because a host keeps it in memory. Pure.
//
//   day of the last use, state, key     key: tag/id/port/datacenter/service, with ? before a query
//   20816 served primary////db

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { dnsLabel, labelOfService } from '../../registry/records/names/dns-label.ts';

/** What a name asks for. */
export const virtualNameSchema = v.object({
  /** The name of a service, in any spelling that leads to its DNS label. */
  service: v.string(),
  /** `service` is the name or the id of a prepared query. */
  isQuery: field.optionalFlag,
  /** Only instances with this tag. */
  tag: field.optionalString,
  /** Only this instance: its id, or the name that SRV records have for it. */
  id: field.optionalString,
  /** Only instances with a port of this name, and that port instead of the default one. */
  portName: field.optionalString,
  /** Only this datacenter, whatever the policy says. In lower case. */
  datacenter: field.optionalString,
});
export type VirtualName = field.Value<typeof virtualNameSchema>;

export interface StoredAddress {
  /** See `keyOfName`. */
  readonly key: string;
  /** The day of its last use, counted from the Unix epoch. */
  readonly usedDay: number;
  /** Otherwise it is withheld: it leads nowhere until its name is looked up again. */
  readonly isServed: boolean;
}

export const dayMs = 86_400_000;

/** The DNS name without its domain: `primary.db.virtual`. */
export function nameText({ datacenter, id, isQuery, portName, service, tag }: VirtualName): string {
  const kind = isQuery ? 'query' : id && 'instance';
  return [id ?? tag, service, kind, 'virtual', portName && `${portName}.port`, datacenter].filter(Boolean).join('.');
}

/** Equal for all spellings of a name, so that they share one address. Only the name of a query may have a slash. */
export function keyOfName({ datacenter, id, isQuery, portName, service, tag }: VirtualName): string {
  const labels = [tag, id, portName].map((text) => text && dnsLabel(text));
  return [...labels, datacenter, isQuery ? `?${service}` : labelOfService(service)].join('/');
}

export function nameOfKey(key: string): VirtualName {
  const [tag, id, portName, datacenter, ...rest] = key.split('/');
  const service = rest.join('/');
  return {
    ...(service.startsWith('?') ? { service: service.slice(1), isQuery: true } : { service }),
    ...(tag && { tag }),
    ...(id && { id }),
    ...(portName && { portName }),
    ...(datacenter && { datacenter }),
  };
}

export function formatStoredAddress({ isServed, key, usedDay }: StoredAddress): string {
  return [usedDay, isServed ? 'served' : 'withheld', key].join(' ');
}

/** A state that this release does not know counts as withheld. */
export function parseStoredAddress(text: string): StoredAddress | undefined {
  const [, day, state, key] = /^(-?\d+) (\w+) (.+)$/s.exec(text) ?? [];
  return key === undefined ? undefined : { key, usedDay: Number(day), isServed: state === 'served' };
}
