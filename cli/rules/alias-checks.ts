// What speaks against an alias, and which hosts ignore one. `service alias`, `apply` and `doctor` share these.

import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { listed } from '../format/columns.ts';

/** What clients of the alias lose, if it has available instances of its own. `instances`: those with its name. */
export function hiddenText(alias: string, instances: readonly Instance[]): string | undefined {
  const ids = instances.filter(isServing).map(({ id }) => id);
  return ids.length === 0 ? undefined : `the alias hides the available instances of ${alias}: ${listed(ids)}`;
}

export interface AliasChange {
  readonly alias: string;
  /** The services that it leads to; undefined where there is no alias. */
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** What clients lose if an alias that leads to instances is removed or redirected. `instances`: by label. */
export function strandedText(
  { after, alias, before }: AliasChange,
  instances: ReadonlyMap<string, readonly Instance[]>,
): string | undefined {
  const has = (service: string): boolean => instances.has(labelOfService(service));
  if (before === undefined || !has(before) || has(after ?? alias)) return undefined;
  return `${after ?? alias} has no instance, but ${before} has`;
}

/** Callers that the intention of the alias refuses get in if the service enforces none. */
export function unguardedText(
  { alias, service }: Readonly<Record<'alias' | 'service', string>>,
  isEnforced: (label: string) => boolean,
): string | undefined {
  if (!isEnforced(labelOfService(alias)) || isEnforced(labelOfService(service))) return undefined;
  return `the enforced intention of ${alias} does not apply to ${service}, which enforces none`;
}
