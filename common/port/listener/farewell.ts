// How a port lets its HTTP/1.1 clients go. If it closed idle connections at once, some clients
// would just be sending a request. So for a moment after it has stopped listening, it still serves
// them, and each response says that the connection closes. Clients then connect again, to the next
// process (kept-sockets.ts).

import type { ServerResponse } from 'node:http';
import type { Clock } from '../../runtime/clock.ts';

/** A client that is quiet for longer has to expect that its connection is gone. */
const farewellMs = 300;

/** Resolves when idle connections may be closed. */
export function farewell(clock: Clock): Promise<void> {
  // A timer comes before what has arrived meanwhile is read.
  return new Promise((resolve) => void clock.after(farewellMs, () => clock.atTurnEnd(resolve)));
}

/** Tells the client not to use the connection again. */
export function lastResponse(response: ServerResponse): void {
  if (!response.headersSent) response.setHeader('Connection', 'close');
}
