// Adapter: identifies the location of a data directory. It changes when the host reboots and when
// the directory is copied, to another host or on the same one. What the directory says about
// running processes and leases is then no longer valid.

import { stat } from 'node:fs/promises';
import { uptime } from 'node:os';
import * as v from 'valibot';
import type { Clock } from '../clock.ts';
import { readBootId } from './boot-id.ts';

export interface DataHome {
  /** Two ids are equal if it is the same directory and the host has not been rebooted. */
  readonly id: string;
  /** The uptime of the host, on a clock that nobody can set. Comparable within one home. */
  uptimeMs(): number;
}

/** A time that a later process can compare with its own. */
export const savedTimeSchema = v.object({
  home: v.string(),
  wallMs: v.number(),
  uptimeMs: v.number(),
});
export type SavedTime = Readonly<v.InferOutput<typeof savedTimeSchema>>;

export function timeToSave(home: DataHome, clock: Clock): SavedTime {
  return { home: home.id, wallMs: clock.wallMs(), uptimeMs: home.uptimeMs() };
}

/** The wall clock may have jumped, so within one home the uptime of the host counts. */
export function msSince(saved: SavedTime, home: DataHome, clock: Clock): number {
  const upMs = home.uptimeMs() - saved.uptimeMs;
  return saved.home !== home.id || upMs < 0 ? Math.max(0, clock.wallMs() - saved.wallMs) : upMs;
}

/** The directory must exist. */
export async function dataHome(dataDir: string): Promise<DataHome> {
  const { ino } = await stat(dataDir);
  return { id: `${readBootId()}:${ino}`, uptimeMs: () => Math.round(uptime() * 1000) };
}
