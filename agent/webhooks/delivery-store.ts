// How far each webhook has been served, so that a restart of the agent loses no event. The file is
// not essential: without it, the agent starts with new events.

import type { Logger } from '../../common/log.ts';
import * as field from '../../common/records/fields.ts';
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
  const times = parseSaved(await files.read(fileName), log, damaged, field.dictionary(field.positiveInteger));
  const done = new Map(Object.entries(times ?? {}));
  return {
    doneMs: (url) => done.get(url),
    save(url, doneMs) {
      done.set(url, doneMs);
      void files.write(fileName, `${JSON.stringify(Object.fromEntries(done))}\n`);
    },
  };
}
