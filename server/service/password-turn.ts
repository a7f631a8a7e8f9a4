// Finds out with whom a call takes turns for the thread that hashes passwords. Behind a proxy are
// many clients, so its turn is divided among the addresses that it names.

import type { Call } from '../../common/wire/api/call.ts';
import { addressOf, proxiedPeers } from '../../common/wire/api/caller-path.ts';
import type { Waiter } from '../auth/password-queue.ts';
import type { ClientName } from './client-limits.ts';

/** `client` makes the call; `user` is the name for which it has a password, if any. */
export function passwordTurn(call: Call, client: ClientName, user: string): Waiter {
  return {
    path: [client, ...proxiedPeers(call).map(addressOf), `password of ${user}`],
    get cancelled() {
      return call.cancelled;
    },
  };
}
