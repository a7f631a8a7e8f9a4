// Moments in the past that users give: `--since 2h`, `--at 14:05`.

import { parseMoment } from '../format/wall-time.ts';
import { usageError } from '../service-arguments.ts';

export function pastMoment(flag: string, text: string, nowMs: number): number {
  const moment = parseMoment(text, nowMs);
  if (moment === undefined) {
    throw usageError(`${flag}: "${text}" is not a time: use 2h, 7d, 14:05, or 2026-03-01T12:00:00Z`);
  }
  if (moment > nowMs) throw usageError(`${flag}: "${text}" is in the future`);
  return moment;
}
