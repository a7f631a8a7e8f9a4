// How far each webhook has been served, so that a restart of the agent loses no event. The file is
// not essential: without it, the agent starts with new events.

import type { Logger } from '../../common/log.ts';
import { type DataFiles, parseSaved } from '../store/data-files.ts';

export interface DeliveryStore {
  /** The time up to which the URL has been served, in wall-clock ms; undefined if it is new. */
  doneMs(url: string): number | undefined;
  save(url: string, doneMs: number): void;
}

export const noDeliveryStore: DeliveryStore = { doneMs: () => undefined, save: () => {} };

const fileName = 'webhooks.json';
const damaged = 'cannot read how far webhooks were served; starting with new events';

export async function openDeliveryStore(files: DataFiles, log: Logger): Promise<DeliveryStore> {
  const done = parseSaved(await files.read(fileName), log, damaged, readTimes) ?? new Map<string, number>();
  return {
    doneMs: (url) => done.get(url),
    save(url, doneMs) {
      done.set(url, doneMs);
      void files.write(fileName, `${JSON.stringify(Object.fromEntries(done))}\n`);
    },
  };
}

function readTimes(times: Record<string, unknown>): Map<string, number> {
  return new Map(Object.entries(times).filter((pair): pair is [string, number] => Number.isSafeInteger(pair[1])));
}
