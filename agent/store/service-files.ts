// Earlier versions stored each service in a file of its own, `services/HASH.json`. This
// moves them to the present store. A file that cannot be read is reported and stays where it is.

import { join } from 'node:path';
import type { Disk } from '../../common/runtime/disk.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { isMapping } from '../definitions/field-reader.ts';
import type { DefinitionFields } from '../definitions/service-definition.ts';
import { withoutFilledDefaults } from './version-0-1.ts';

export interface ServiceFilesOptions {
  readonly dataDir: string;
  readonly disk: Disk;
  readonly address01: string | undefined;
  /** Resolves with whether the service is on disk. */
  readonly save: (id: string, fields: DefinitionFields) => Promise<boolean>;
}

/** Returns lines for the log. */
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
