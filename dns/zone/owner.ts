// The records of a name in the zone and their sources. owners.ts decides which names exist.

import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { Versioned } from '../../registry/catalog/selection.ts';
import type { AnswerRecord, ResourceRecord } from '../wire/record.ts';
import type { AnswerRecords } from './answer.ts';
import type { BootstrapNames } from './bootstrap.ts';
import type { RegistryLookup } from './registry-lookup.ts';
import type { VirtualLookup } from './virtual-lookup.ts';
import type { Zone } from './zone.ts';

/** The known addresses of host names outside the zone (registry/resolve/host-addresses.ts). */
export interface KnownHosts extends Versioned {
  /**
   * The addresses of a host in lower case, as octets; undefined before the first successful lookup.
   */
  octets(host: string): readonly Buffer[] | undefined;
}

/** The data from which owners are built. */
export interface Sources {
  readonly zone: Zone;
  readonly registry: RegistryLookup;
  /** For serial numbers, and for answers that any change may outdate. */
  readonly catalog: Pick<Catalog, 'revision' | 'version'>;
  /** The name of the other datacenter that the query is about. */
  readonly remote?: string | undefined;
  /** The label of the named port that the query is about. */
  readonly port?: string | undefined;
  /** SRV records point to `0a000005.addr`, because the names of the instances may have no answer. */
  readonly hasAddressTargets?: boolean;
  /** Absent if the host has no virtual addresses. */
  readonly virtual?: VirtualLookup | undefined;
  readonly bootstrap: BootstrapNames;
  readonly hosts: KnownHosts;
}

export interface Owner {
  /**
   * All records of that type; an empty result is NODATA. `unknown` means that there may be some
   * after a host name has been resolved.
   */
  records(type: number): AnswerRecords | 'unknown';
  /**
   * The records are unchanged while this keeps its version. Undefined for names of which there are
   * any number: their answers are not cached, so that they cannot evict others.
   */
  readonly dependsOn: Versioned | undefined;
}

export function owner(dependsOn: Versioned | undefined, records: Owner['records']): Owner {
  return { dependsOn, records };
}

/** A name that exists only because there are others below it. */
export function emptyOwner(dependsOn: Versioned | undefined): Owner {
  return owner(dependsOn, () => []);
}

/** The records of the given type, without glue. */
export function bare(records: readonly (ResourceRecord | undefined)[], type: number): AnswerRecord[] {
  return records.flatMap((record) => (record?.type === type ? [{ record, glue: [] }] : []));
}

/** Changes whenever one of its parts does, because their versions only increase. */
export class Versions implements Versioned {
  readonly #parts: readonly Versioned[];

  constructor(...parts: readonly Versioned[]) {
    this.#parts = parts;
  }

  get version(): number {
    return this.#parts.reduce((sum, { version }) => sum + version, 0);
  }
}
