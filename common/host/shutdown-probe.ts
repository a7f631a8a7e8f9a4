// Adapter: asks systemd whether the machine is shutting down or rebooting. A program gets the same signal then as
// when somebody stops it.

import { existsSync } from 'node:fs';
import { runTool } from './run-tool.ts';

const argv = ['systemctl', 'show', '--property=SystemState', '--value'];
const timeoutMs = 1_000;

/** Undefined on a machine without systemd. The probe resolves with false if systemd does not answer. */
export function shutdownProbe(): (() => Promise<boolean>) | undefined {
  if (!existsSync('/run/systemd/system')) return undefined;
  return async () => (await runTool({ argv, timeoutMs }).catch(() => '')).trim() === 'stopping';
}
