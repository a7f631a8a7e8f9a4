// Stores the containers in the data directory, so that they stay registered if agent and engine
// restart at the same time, as in an upgrade of both.

import * as v from 'valibot';
import type { Logger } from '../../common/log.ts';
import { type DataFiles, parseSaved } from '../store/data-files.ts';
import { containerSchema, type InspectedContainer } from './inspected-container.ts';

export interface ContainerMemory {
  /** What the last agent knew. Some may have ended. */
  readonly last: readonly InspectedContainer[];
  save(containers: readonly InspectedContainer[]): void;
}

const fileName = 'containers.json';

export async function openContainerMemory(files: DataFiles, log: Logger): Promise<ContainerMemory> {
  let saved = (await files.read(fileName)) ?? '[]';
  return {
    last:
      parseSaved(saved, log, 'cannot read the saved containers; waiting for the engine', v.array(containerSchema)) ??
      [],
    save(containers) {
      const text = JSON.stringify(containers.map(withoutOutput));
      if (text !== saved) void files.write(fileName, text);
      saved = text;
    },
  };
}

/** The output of a HEALTHCHECK may differ each time. */
function withoutOutput({ health, variables, ...container }: InspectedContainer) {
  return { ...container, variables: [...variables], health: health && { ...health, output: '' } };
}
