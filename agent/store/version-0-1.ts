// Handles registrations that version 0.1 stored. It stored them with all defaults, including the
// address of the host, which then never changed with the host. An address that equals the default
// of that time may also have been chosen; both mean this host, so it is removed. Any other address
// was chosen and stays. It had one weight, which also counted with the status `warning`.

import { networkInterfaces } from 'node:os';
import type { DefinitionFields } from '../definitions/service-definition.ts';

/** The address that 0.1 used for this host without --advertise. */
export function defaultAddress01(): string {
  const addresses = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  const first = addresses.find(
    ({ address, family, internal }) => family === 'IPv4' && !internal && !address.startsWith('169.254.'),
  );
  return first?.address ?? '127.0.0.1';
}

/**
 * Returns the same object if this version wrote it: it never stores `protocol`, which the API
 * cannot set.
 */
export function withoutFilledDefaults(fields: DefinitionFields, address01: string | undefined): DefinitionFields {
  if (!('protocol' in fields)) return fields;
  const { protocol, priority, address, ...given } = fields;
  const rest = given.weight === undefined || given.weight === 1 ? given : { ...given, warning_weight: given.weight };
  return address === address01 ? rest : { ...rest, address };
}
