// A unary call over HTTP: a body in, one JSON object out. It uses node:http's objects directly,
// because this is the hot path of JSON clients: koa and its router answer 22,000 puts per second,
// this code 35,000 (50 connections of `h2load --h1`, canned service).

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import { SharedTurns } from '../../runtime/tasks/shared-turns.ts';
import type { MaybePromise } from '../../wire/api/call.ts';
import { apiError, deadlineExceeded } from '../../wire/api/errors.ts';
import type { LargeAnswers } from '../../wire/api/large-answers.ts';
import { Status } from '../../wire/api/status.ts';
import { answer, type ErrorAnswer, errorAnswer, errorJson } from '../routes/error-answer.ts';
import { GatewayCall } from './gateway-call.ts';
import type { BodyProblem, BodyReader } from './request-body.ts';
import type { GatewayUnaryRoute } from './route-table.ts';

export interface UnaryEndpointOptions {
  readonly bodies: BodyReader;
  readonly clock: Clock;
  readonly log: Logger;
  readonly largeAnswers: LargeAnswers;
}

/**
 * The least number of characters of a long response to encode in one turn. The pieces themselves
 * have only a few characters each.
 */
const encodedTogether = 16 * 1024;

export class UnaryEndpoint {
  readonly #options: UnaryEndpointOptions;
  /** The turns in which long responses are encoded. */
  readonly #turns: SharedTurns;

  constructor(options: UnaryEndpointOptions) {
    this.#options = options;
    this.#turns = new SharedTurns(options.clock);
  }

  serve(route: GatewayUnaryRoute, request: IncomingMessage, response: ServerResponse): void {
    this.#options.bodies.read(request, (body) => {
      if (typeof body === 'string') sendError(response, bodyAnswer(body));
      else this.#call(route, body, request, response);
    });
  }

  #call(route: GatewayUnaryRoute, body: Buffer, request: IncomingMessage, response: ServerResponse): void {
    const { clock, log } = this.#options;
    let call: GatewayCall | undefined;
    let done = false;
    const beganMs = route.stats.begin();
    const succeed = (result: unknown): MaybePromise<void> => {
      if (done) return;
      const pieces = route.response.inPieces(result);
      if (pieces !== undefined) return this.#encode(pieces, call!, () => done).then(send);
      // Encode first, because that may throw: a result that is not a valid message must be
      // reported, not lost.
      send(route.response.stringify(result));
    };
    const send = (body: string | readonly Buffer[]): void => {
      if (done) return;
      done = true;
      route.stats.end(Status.OK, beganMs);
      call?.settle();
      // Responses that leave together wake their clients once, which costs a quarter less.
      if (typeof body === 'string') clock.atTurnEnd(() => sendJson(response, 200, body));
      else sendPieces(response, body);
    };
    const fail = (error: unknown): void => {
      if (done) return;
      done = true;
      const refusal = errorAnswer(error, log, route.method.name);
      route.stats.end(refusal.status, beganMs);
      call?.settle();
      sendError(response, refusal);
    };
    try {
      const message = route.request.parseBody(body);
      call = new GatewayCall(request, undefined, this.#options.largeAnswers);
      const result = route.handler(message, call);
      const sending = result instanceof Promise ? result.then(succeed) : succeed(result);
      if (!(sending instanceof Promise)) return;
      const waiting = call;
      waiting.startDeadline(clock, () => fail(deadlineExceeded()));
      response.on('close', () => {
        if (done) return;
        done = true;
        route.stats.end(Status.CANCELLED, beganMs);
        waiting.cancel();
      });
      sending.catch(fail);
    } catch (error) {
      fail(error);
    }
  }

  /**
   * Encodes a long response, with turns of the event loop between its parts, until it is complete
   * or the call has ended.
   */
  async #encode(pieces: Iterable<string>, call: GatewayCall, isOver: () => boolean): Promise<Buffer[]> {
    const encoded: Buffer[] = [];
    let text = '';
    for (const piece of pieces) {
      text += piece;
      if (text.length < encodedTogether) continue;
      const bytes = Buffer.from(text);
      encoded.push(bytes);
      text = '';
      await call.holdBytes(bytes.length);
      await this.#turns.next();
      if (isOver()) break;
    }
    encoded.push(Buffer.from(text));
    return encoded;
  }
}

/** The response for a body that was refused. */
export function bodyAnswer(problem: BodyProblem): ErrorAnswer {
  if (problem === 'too slow') return answer(Status.DEADLINE_EXCEEDED, 'the request body did not arrive in time', 408);
  const tooLarge = apiError('requestTooLarge');
  return answer(tooLarge.status, tooLarge.message, 413);
}

export function sendError(response: ServerResponse, error: ErrorAnswer): void {
  if (response.headersSent || response.destroyed) return;
  // As in grpc-gateway: RFC 9110 requires the header with every 401.
  if (error.httpStatus === 401) response.setHeader('WWW-Authenticate', headerText(error.message));
  // RFC 9110 section 15.5.9: the server does not wait for the rest of the request.
  if (error.httpStatus === 408) response.setHeader('Connection', 'close');
  sendJson(response, error.httpStatus, errorJson(error));
}

/**
 * Headers are ASCII, but the message may come from any server that the proxy forwards to. The body
 * has the original text.
 */
function headerText(text: string): string {
  return text.replace(/[^ -~]/g, '?').trim();
}

export function sendJson(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, ['Content-Type', 'application/json', 'Content-Length', String(Buffer.byteLength(text))]);
  response.end(text);
}

function sendPieces(response: ServerResponse, pieces: readonly Buffer[]): void {
  const bytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
  response.writeHead(200, ['Content-Type', 'application/json', 'Content-Length', String(bytes)]);
  for (const piece of pieces) response.write(piece);
  response.end();
}
