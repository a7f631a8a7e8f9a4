// The identity of a caller: found by the member that takes the call (service/callers.ts), and sent
// along with its commands, so that apply can check the permissions again.

import type { Requester } from '../commands/generated/commands.ts';

/** A caller without credentials. While authentication is enabled, it may do next to nothing. */
export const nobody: Requester = { user: '', revision: 0 };
