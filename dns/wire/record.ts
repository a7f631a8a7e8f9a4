// Resource records, as the resolver builds them and the writer encodes them.

import type { Name } from './name.ts';

export type RecordData =
  | { readonly kind: 'octets'; readonly octets: Buffer }
  | { readonly kind: 'name'; readonly target: Name }
  | {
      readonly kind: 'srv';
      readonly priority: number;
      readonly weight: number;
      readonly port: number;
      readonly target: Name;
    }
  | {
      readonly kind: 'soa';
      readonly primary: Name;
      readonly mailbox: Name;
      readonly serial: number;
      readonly refresh: number;
      readonly retry: number;
      readonly expire: number;
      /** RFC 2308: how long a negative answer may be cached. */
      readonly minimum: number;
    };

export interface ResourceRecord {
  readonly name: Name;
  readonly type: number;
  /** In seconds. */
  readonly ttl: number;
  readonly data: RecordData;
}

/**
 * A record for the ANSWER section, with the records that are added in ADDITIONAL if there is room.
 */
export interface AnswerRecord {
  readonly record: ResourceRecord;
  readonly glue: readonly ResourceRecord[];
  /** Priority and weight of its instance, which decide which records come first and how often. */
  readonly share?: Share;
}

/** The two numbers of RFC 2782; we apply them to addresses as well. */
export interface Share {
  readonly priority: number;
  readonly weight: number;
}

/** Equal for duplicate records (RFC 2181 section 5). */
export function identityOf({ name, type, data }: ResourceRecord): string {
  switch (data.kind) {
    case 'octets':
      return `${type} ${name} ${data.octets.toString('latin1')}`;
    case 'name':
      return `${type} ${name} ${data.target}`;
    case 'srv':
      return `${type} ${name} ${data.priority} ${data.weight} ${data.port} ${data.target}`;
    case 'soa':
      return `${type} ${name}`;
  }
}
