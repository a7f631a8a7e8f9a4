// Reports the service's state to systemd (sd_notify(3)). Node has no Unix datagram sockets, so
// `systemd-notify` sends the message; if it is missing, one warning is logged. It can send on
// behalf of its parent only when privileged, so units that run as another user need
// NotifyAccess=all.

import { execFile } from 'node:child_process';
import type { Logger } from '../../log.ts';

/**
 * systemd-notify waits until systemd has taken the message (its barrier), so this bounds a stuck
 * manager.
 */
const notifyMsMax = 5_000;

export type NotifyState = 'READY=1' | 'STOPPING=1' | `EXTEND_TIMEOUT_USEC=${number}`;

export interface Notifier {
  /**
   * Resolves when the message was delivered, or when that failed (which is logged, never thrown).
   */
  notify(state: NotifyState): Promise<void>;
}

export function createNotifier(env: Readonly<Record<string, string | undefined>>, log: Logger): Notifier {
  const socket = env.NOTIFY_SOCKET;
  if (socket === undefined || socket === '') return { notify: () => Promise.resolve() };
  let warned = false;
  return {
    notify: (state) =>
      new Promise((resolve) => {
        execFile('systemd-notify', [state], { env, timeout: notifyMsMax }, (error) => {
          if (error !== null && !warned) {
            warned = true;
            log.warn('cannot report the state of this service to systemd', { state, error: error.message.trim() });
          }
          resolve();
        });
      }),
  };
}
