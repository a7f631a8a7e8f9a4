// Adapter: the state of systemd and of its units.

import { existsSync } from 'node:fs';
import { runTool } from '../host/run-tool.ts';

const argv = ['systemctl', 'show', '--property=SystemState', '--value'];
const timeoutMs = 3_000;
/** Users other than root ask through D-Bus. Its daemon stops early in a shutdown, and this socket stays. */
const busPath = '/run/dbus/system_bus_socket';

/** sd_booted(3). */
export function runsSystemd(): boolean {
  return existsSync('/run/systemd/system');
}

export type UnitState = Partial<Record<'ActiveState' | 'LoadState' | 'SubState' | 'UnitFileState', string>>;

/** The command whose output `unitStatesIn` reads. */
export function showUnits(units: readonly string[]): string[] {
  return ['systemctl', 'show', '--property=LoadState,ActiveState,SubState,UnitFileState', '--', ...units];
}

/** In the order of the units. */
export function unitStatesIn(output: string): UnitState[] {
  return output.split('\n\n').map((block) => Object.fromEntries(block.split('\n').map((line) => line.split('=', 2))));
}

/**
 * Asks whether the machine is shutting down or rebooting, when a program gets the same signal as if somebody stops it.
 * Undefined without systemd. A bus that does not answer counts as a shutdown.
 */
export function shutdownProbe(): (() => Promise<boolean>) | undefined {
  if (!runsSystemd()) return undefined;
  return () =>
    runTool({ argv, timeoutMs }).then(
      (state) => state.trim() === 'stopping',
      () => existsSync(busPath),
    );
}
