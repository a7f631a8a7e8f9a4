// Stores the valid versions of each definition file. A file that becomes invalid through an edit
// keeps its last valid services (definitions/definition-files.ts); this file keeps them across a
// restart of the agent as well.
//
// `web.yaml` has the last text without a problem, `web.yaml/1` and so on later ones that were valid
// in parts.

import * as v from 'valibot';
import type { Logger } from '../../common/log.ts';
import * as field from '../../common/records/fields.ts';
import type { FileVersions } from '../definitions/definition-files.ts';
import { type DataFiles, parseSaved } from './data-files.ts';

/** Limit for all texts together; further files are not kept. */
const keptLengthMax = 16 * 1024 * 1024;

export interface FileVersionStore {
  /** Saved by the last agent, by file name. */
  readonly last: ReadonlyMap<string, FileVersions>;
  save(versions: ReadonlyMap<string, FileVersions>): void;
}

/** For an agent without a data directory. */
export const noFileVersions: FileVersionStore = { last: new Map(), save: () => {} };

const fileName = 'definitions.json';

export async function openFileVersions(files: DataFiles, log: Logger): Promise<FileVersionStore> {
  let saved = (await files.read(fileName)) ?? '{}';
  return {
    last:
      parseSaved(
        saved,
        log,
        'cannot read the saved versions of the definition files',
        field.mapped(field.dictionary(v.string()), readVersions),
      ) ?? new Map(),
    save(versions) {
      const text = JSON.stringify(textsOf(versions));
      if (text !== saved) void files.write(fileName, text);
      saved = text;
    },
  };
}

function textsOf(versions: ReadonlyMap<string, FileVersions>): Readonly<Record<string, string>> {
  const texts: Record<string, string> = {};
  let length = 0;
  for (const [name, { good, later }] of versions) {
    for (const [index, text] of [good, ...later].entries()) {
      length += text?.length ?? 0;
      if (text !== undefined && length <= keptLengthMax) texts[index === 0 ? name : `${name}/${index}`] = text;
    }
  }
  return texts;
}

function readVersions(texts: Record<string, string>): ReadonlyMap<string, FileVersions> {
  const versions = new Map<string, FileVersions>();
  for (const [key, content] of Object.entries(texts)) {
    const [name = '', number] = key.split('/');
    const { later = [], ...known } = versions.get(name) ?? {};
    versions.set(name, number === undefined ? { good: content, later } : { ...known, later: [...later, content] });
  }
  return versions;
}
