// Tags that a client has set through the catalog, for a service with `EnableTagOverride`. They
// replace those of the definition for as long as that has the flag and the same tags. Pure.
//
// Worked example: a file has the tag `replica`, and a failover script sets `primary`. That stays
// when the file is read again, and ends when somebody writes `standby` into the file.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { nameMark } from '../../registry/records/names/dns-label.ts';
import type { SourcedService } from '../definitions/definition-files.ts';
import type { ServiceDefinition } from '../definitions/service-definition.ts';

export interface CatalogTags {
  readonly tags: readonly string[];
  /** The `tagsMark` of the tags that they replace. */
  readonly replaced: string;
}

export function tagsMark(tags: readonly string[]): string {
  return nameMark(JSON.stringify(tags));
}

export function appliesTo({ replaced }: CatalogTags, { enableTagOverride, tags }: ServiceDefinition): boolean {
  return enableTagOverride === true && replaced === tagsMark(tags);
}

export function withCatalogTags(service: SourcedService, given: CatalogTags | undefined): SourcedService {
  if (given === undefined || !appliesTo(given, service.definition)) return service;
  return { ...service, definition: { ...service.definition, tags: given.tags, replacedTags: given.replaced } };
}

/**
 * The tags in a stored record, if a client has set them. A record without a lease was registered
 * through the catalog while the agent was away.
 */
export function catalogTagsIn(
  { replacedTags, tags }: Instance,
  hasLease: boolean,
  definition: ServiceDefinition,
): CatalogTags | undefined {
  const replaced = hasLease ? replacedTags : tagsMark(definition.tags);
  return replaced === undefined ? undefined : { tags, replaced };
}

/** Reads an entry of the data directory; undefined if it has another form. */
export function readCatalogTags(value: unknown): CatalogTags | undefined {
  const { replaced, tags } = isMapping(value) ? value : {};
  const isList = Array.isArray(tags) && tags.every((tag) => typeof tag === 'string');
  return isList && typeof replaced === 'string' ? { tags, replaced } : undefined;
}
