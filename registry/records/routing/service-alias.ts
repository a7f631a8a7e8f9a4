// Other names of services. The resolver replaces an alias before it looks anything up, so rules, intentions and ACLs
// are those of the service. It does that once: an alias of an alias leads nowhere, and the commands refuse one.

import * as v from 'valibot';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord } from '../declaration.ts';
import { untilDeleted } from '../lifetimes.ts';
import { labelOfService } from '../names/dns-label.ts';
import { settingsBytesMax } from './routing-keys.ts';

/** An alias of a service. Its key has the DNS label of the alias. */
export const aliasRecords = declareRecord({
  key: 'routing/aliases/SERVICE',
  description: 'the service that an [alias](aliases.md) leads to',
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'always',
  schema: v.object({
    service: v.pipe(v.string(), v.regex(/^[^/\p{Cc}]{1,255}$/u, 'field service must be the name of a service')),
  }),
  bytesMax: settingsBytesMax,
  unreadable: 'absent',
});
export type ServiceAlias = RecordOf<typeof aliasRecords>;

/** The service of each alias, by the label of the alias. */
export type Aliases = ReadonlyMap<string, string>;

/** The service that a name leads to: itself, unless it is an alias. */
export function unaliased(aliases: Aliases, name: string): string {
  return aliases.size === 0 ? name : (aliases.get(labelOfService(name)) ?? name);
}

/** Why `alias` cannot lead to `service` beside these aliases. */
export function chainProblem(
  aliases: Aliases,
  { alias, service }: ServiceAlias & { readonly alias: string },
  targets = labelsOf(aliases.values()),
): string | undefined {
  const [from, to] = [labelOfService(alias), labelOfService(service)];
  if (from === to) return `${alias} cannot be an alias of itself`;
  if (aliases.has(to)) return `${service} is an alias of ${aliases.get(to)}, and an alias cannot lead to another one`;
  if (!targets.has(from)) return undefined;
  const earlier = [...aliases].flatMap(([name, target]) => (labelOfService(target) === from ? name : []));
  return earlier.length === 0
    ? undefined
    : `${alias} has the alias ${earlier.join(', ')}; point that to ${service} first`;
}

/** For many calls of `chainProblem`. Further names than those to which aliases lead do no harm. */
export function labelsOf(services: Iterable<string>): ReadonlySet<string> {
  return new Set(Array.from(services, (service) => labelOfService(service)));
}

/** `leads to cart (was shop)`. Empty if both mean the same. */
export function aliasChangeText(before: ServiceAlias | undefined, after: ServiceAlias | undefined): string {
  if (before?.service === after?.service) return '';
  if (after === undefined) return `no longer leads to ${before!.service}`;
  return `leads to ${after.service}${before === undefined ? '' : ` (was ${before.service})`}`;
}
