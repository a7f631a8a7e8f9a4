// Turns what earlier releases have stored in a host's data directory into the present form. No other part of the agent
// knows their forms.
//
// Format 1 has a file for each registration, with all defaults filled in, also the address of the host. An address that
// equals the default of that time may have been chosen too; both mean this host, so it is removed. Its one weight also
// counted with the status `warning`.

import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import { isRecovered, tcpMark } from '../definitions/recovered-fields.ts';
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
 * Moves the services of format 1, `services/HASH.json`, to the present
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

/** Up to 0.4.0, a recovered service has the default protocol filled in, which would count as chosen. */
export function migratedService(saved: DefinitionFields): DefinitionFields {
  if (!isRecovered(saved) || saved[tcpMark] === true) return saved;
  const named = (protocol = saved.protocol): unknown => (protocol === 'tcp' ? undefined : protocol);
  if (!Array.isArray(saved.ports)) return { ...saved, protocol: named() };
  const ports = saved.ports.map((port: unknown) =>
    isMapping(port) ? { ...port, protocol: named(port.protocol) } : port,
  );
  return { ...saved, protocol: undefined, ports };
}
