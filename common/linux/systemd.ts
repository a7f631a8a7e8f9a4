// Adapter: asks systemd whether the machine is shutting down or rebooting. A program gets the same signal then as
// when somebody stops it.

import { existsSync } from 'node:fs';
import { runTool } from '../host/run-tool.ts';

const argv = ['systemctl', 'show', '--property=SystemState', '--value'];
const timeoutMs = 3_000;
/** Users other than root ask through D-Bus. Its daemon stops early in a shutdown, and this socket stays. */
const busPath = '/run/dbus/system_bus_socket';

/** Undefined on a machine without systemd. A bus that does not answer counts as a shutdown. */
export function shutdownProbe(): (() => Promise<boolean>) | undefined {
  if (!existsSync('/run/systemd/system')) return undefined;
  return () =>
    runTool({ argv, timeoutMs }).then(
      (state) => state.trim() === 'stopping',
      () => existsSync(busPath),
    );
}
