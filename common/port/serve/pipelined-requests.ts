// HTTP/1.1 requests that a client sends without waiting for the responses. node:http parses a whole
// packet at once and delivers every request in it. Here each starts when the one before it has been
// answered, so a read sees an earlier write (RFC 9112 section 9.3.2), and a connection with many
// waiting requests is not read further. All listeners use this: client ports, metrics ports, the
// agent's API.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../runtime/clock.ts';
import { SharedTurns } from '../../runtime/tasks/shared-turns.ts';
import { resumeHttp } from '../listener/hand-to-http.ts';
import { RequestQueue, startsPerTurnMin } from './request-queue.ts';

/**
 * Waiting requests at which a connection is no longer read. Only the rest of the current packet can
 * exceed it.
 */
export const pipelinedMax = 64;

export type RequestListener = (request: IncomingMessage, response: ServerResponse) => void;

/** Wraps a handler for the 'request' events of a node:http server. */
export function inTurns(handle: RequestListener, clock: Clock): RequestListener {
  const turns = new SharedTurns(clock, startsPerTurnMin);
  const pipelines = new WeakMap<Duplex, Pipeline>();
  /** For connections without a pipeline. */
  const latest = new WeakMap<Duplex, ServerResponse>();
  return (request, response) => {
    const { socket } = request;
    let pipeline = pipelines.get(socket);
    // A response gets its socket only when all earlier ones are complete.
    if (pipeline === undefined && response.socket !== null) {
      latest.set(socket, response);
      turns.run(() => {
        if (!socket.destroyed) handle(request, response);
      });
      return;
    }
    if (pipeline === undefined) {
      pipeline = new Pipeline(socket, new RequestQueue({ clock, turns, unansweredMax: 1 }), handle);
      pipeline.waitFor(latest.get(socket));
      latest.delete(socket);
      pipelines.set(socket, pipeline);
    }
    pipeline.add(request, response);
  };
}

class Pipeline {
  readonly #socket: Duplex;
  readonly #queue: RequestQueue;
  readonly #handle: RequestListener;
  #unanswered: ServerResponse | undefined;
  #isFull = false;

  constructor(socket: Duplex, queue: RequestQueue, handle: RequestListener) {
    this.#socket = socket;
    this.#queue = queue;
    this.#handle = handle;
    socket.once('close', () => this.#closed());
    // Node resumes the socket each time a request has been read.
    socket.on('resume', () => {
      if (this.#isFull) socket.pause();
    });
  }

  /** Holds later requests back until this response, which began outside the pipeline, is over. */
  waitFor(response: ServerResponse | undefined): void {
    if (response === undefined || response.writableFinished || response.destroyed) return;
    const closed = new Promise((resolve) => response.once('close', resolve));
    this.#queue.add({ isGone: false, start: () => void closed.then(() => this.#queue.answered()) });
  }

  add(request: IncomingMessage, response: ServerResponse): void {
    const socket = this.#socket;
    this.#queue.add({
      get isGone() {
        return socket.destroyed;
      },
      start: () => this.#start(request, response),
    });
    if (this.#queue.length < pipelinedMax || this.#isFull) return;
    this.#isFull = true;
    socket.pause();
  }

  #start(request: IncomingMessage, response: ServerResponse): void {
    this.#unanswered = response;
    response.once('close', () => {
      this.#unanswered = undefined;
      this.#queue.answered();
    });
    if (this.#isFull && this.#queue.length < pipelinedMax / 2) {
      this.#isFull = false;
      resumeHttp(this.#socket);
    }
    this.#handle(request, response);
  }

  /**
   * Node closes only the response whose turn it is. Ours may still wait for one that Node has made
   * itself, such as a 417, and its call would never end.
   */
  #closed(): void {
    const response = this.#unanswered;
    if (response?.socket !== null) return;
    response.destroy();
    response.emit('close');
  }
}
