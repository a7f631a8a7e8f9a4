// Whether the last start of this member had --force-new-cluster. The setting acts only at the start
// at which it appears, so a line that stays in a file does no harm.

import { access, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile, syncDirectory } from '../../common/runtime/disk/durable-files.ts';
import { codeOf } from '../../common/runtime/error-text.ts';

export interface ForceMark {
  readonly isSet: boolean;
  /** Resolves when the change is durable. */
  set(isSet: boolean): Promise<void>;
}

export async function openForceMark(dataDir: string): Promise<ForceMark> {
  const file = join(dataDir, 'member', 'forced');
  const wasSet = await access(file).then(
    () => true,
    (error: unknown) => (codeOf(error) === 'ENOENT' ? false : Promise.reject(error)),
  );
  return {
    isSet: wasSet,
    async set(isSet) {
      if (isSet === wasSet) return;
      if (isSet) return replaceFile(file, 'The last start had --force-new-cluster, so the next one ignores it.\n');
      await rm(file);
      await syncDirectory(dirname(file));
    },
  };
}
