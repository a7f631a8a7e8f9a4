// Asks whether clients may still get a drained instance, until they do not.

import type { DrainState } from '../../messages.ts';
import { drainText } from '../model/drain-text.ts';
import { askJson } from './server.ts';

const askAgainMs = 1_000;

export interface DrainedInstance {
  readonly service: string;
  readonly slot: string;
}

/** `show` gets a sentence whenever there is something new to say. */
export async function followDrain(
  { service, slot }: DrainedInstance,
  signal: AbortSignal,
  show: (text: string) => void,
): Promise<void> {
  const path = `data/drain?${new URLSearchParams({ service, slot })}`;
  const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
  while (!signal.aborted) {
    try {
      const progress = await askJson<DrainState | null>(path, signal);
      if (progress === null) return;
      show(drainText(progress, false));
      if (progress.missing.length === 0) {
        await pause(1000 * progress.ttlSeconds);
        if (!signal.aborted) show(drainText(progress, true));
        return;
      }
    } catch {
      if (!signal.aborted) show('It is unknown whether clients still get it.');
    }
    await pause(askAgainMs);
  }
}
