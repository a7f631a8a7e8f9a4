// Migrates a data directory of format 1, which has a file for each registration. Release 0.1 stored them with all defaults, including the
// address of the host, which then never changed with the host. An address that equals the default
// of that time may also have been chosen; both mean this host, so it is removed. Any other address
// was chosen and stays. It had one weight, which also counted with the status `warning`.

import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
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
function withoutFilledDefaults(fields: DefinitionFields, address01: string | undefined): DefinitionFields {
  if (!('protocol' in fields)) return fields;
  const { protocol, priority, address, ...given } = fields;
  const rest = given.weight === undefined || given.weight === 1 ? given : { ...given, warning_weight: given.weight };
  return address === address01 ? rest : { ...rest, address };
}

export interface ServiceFilesOptions {
  readonly dataDir: string;
  readonly disk: Disk;
  readonly address01: string | undefined;
  /** Resolves with whether the service is on disk. */
  readonly save: (id: string, fields: DefinitionFields) => Promise<boolean>;
}

/**
 * Earlier versions stored each service in a file of its own, `services/HASH.json`. This moves them to the present
 * store. A file that cannot be read is reported and stays where it is. Returns lines for the log.
 */
export async function moveServiceFiles({
  dataDir,
  disk,
  address01,
  save,
}: ServiceFilesOptions): Promise<readonly string[]> {
  const directory = join(dataDir, 'services');
  const names = await disk.list(directory).catch(() => []);
  const problems: string[] = [];
  for (const name of names.filter((each) => each.endsWith('.json')).sort()) {
    const path = join(directory, name);
    try {
      const { id, fields } = serviceIn((await disk.read(path)).toString());
      if (await save(id, withoutFilledDefaults(fields, address01))) await disk.remove(path);
    } catch (error) {
      problems.push(`services/${name}: cannot be moved to the present format: ${messageOf(error)}`);
    }
  }
  return problems;
}

function serviceIn(text: string): { readonly id: string; readonly fields: DefinitionFields } {
  const fields: unknown = JSON.parse(text);
  const id = isMapping(fields) ? (fields.id ?? fields.service) : undefined;
  if (!isMapping(fields) || typeof id !== 'string') throw new Error('it does not define a service');
  return { id, fields };
}
