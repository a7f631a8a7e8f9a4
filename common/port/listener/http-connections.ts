// Adds the connection table to a node:http server that listens itself: the agent's API and the port
// for other members.

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Activity, Occupant } from '../../wire/occupant.ts';
import { ConnectionTable, type ConnectionTableOptions } from './connection-table.ts';
import { lastResponse } from './farewell.ts';

export interface HttpConnections {
  /** The connection now uses another protocol, and is being served until it closes. */
  upgraded(socket: Duplex): void;
  /** From now on, each connection closes after its response. */
  dismiss(): void;
}

export function limitConnections(server: Server, options: ConnectionTableOptions): HttpConnections {
  const table = new ConnectionTable(options);
  const occupants = new Map<Duplex, HttpOccupant>();
  let isDismissed = false;
  server.on('connection', (socket: Socket) => {
    if (!table.admit(socket)) return;
    const occupant = new HttpOccupant(socket);
    occupants.set(socket, occupant);
    socket.once('close', () => occupants.delete(socket));
    table.occupy(socket, occupant);
  });
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    occupants.get(request.socket)?.began(response);
    if (isDismissed) lastResponse(response);
  });
  return {
    upgraded(socket) {
      const occupant = occupants.get(socket);
      if (occupant !== undefined) occupant.isUpgraded = true;
    },
    dismiss() {
      isDismissed = true;
      for (const occupant of occupants.values()) occupant.unanswered().forEach(lastResponse);
    },
  };
}

/** The state of an HTTP/1.1 connection, derived from the response to its latest request. */
export function httpActivity(newest: ServerResponse | undefined): Activity {
  if (newest === undefined) return 'waiting';
  if (isOver(newest)) return 'idle';
  // A client may send a body as slowly as headers.
  return newest.req.complete || newest.headersSent ? 'serving' : 'waiting';
}

function isOver(response: ServerResponse): boolean {
  return response.writableFinished || response.destroyed;
}

class HttpOccupant implements Occupant {
  readonly #socket: Socket;
  #newest: ServerResponse | undefined;
  /** Oldest first; pipelined ones wait for those before them. The first ones may be over. */
  readonly #responses: ServerResponse[] = [];
  isUpgraded = false;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  began(response: ServerResponse): void {
    this.#newest = response;
    this.#responses.push(response);
    this.unanswered();
  }

  unanswered(): readonly ServerResponse[] {
    const responses = this.#responses;
    while (responses.length > 0 && isOver(responses[0]!)) responses.shift();
    return responses;
  }

  get activity(): Activity {
    return this.isUpgraded || this.unanswered().length > 1 ? 'serving' : httpActivity(this.#newest);
  }

  close(): void {
    this.#socket.destroy();
  }
}
