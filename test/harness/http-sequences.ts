// Generated conversations on one HTTP/1.1 connection: requests that arrive in pieces, at once after an answer or
// before it, from a client that may read late.

import { connect, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import fc from './fast-check.ts';
import { nextEvent } from './next-event.ts';

export interface Request {
  readonly method: string;
  readonly path: string;
  readonly host?: string;
  readonly body?: string;
}

export interface Answer {
  readonly status: number;
  readonly body: string;
}

export interface Step {
  readonly request: Request;
  /** Where the request is cut, in thousandths of its length. */
  readonly cuts: readonly number[];
  /** Python sends header and body separately. */
  readonly isBodyApart: boolean;
  readonly isChunked: boolean;
  /** The next request does not wait for the answer. */
  readonly isPipelined: boolean;
  readonly readsLate: boolean;
}

export interface Place {
  readonly port: number;
  readonly tls?: ConnectionOptions | undefined;
}

export function sequences(requests: readonly Request[]): fc.Arbitrary<Step[]> {
  const sometimes = fc.integer({ min: 0, max: 3 }).map((value) => value === 3);
  const step = fc.record({
    request: fc.constantFrom(...requests),
    cuts: fc.array(fc.integer({ min: 0, max: 1000 }), { maxLength: 3 }),
    isBodyApart: fc.boolean(),
    isChunked: sometimes,
    isPipelined: sometimes,
    readsLate: sometimes,
  });
  return fc.array(step, { minLength: 8, maxLength: 16 });
}

export function whole(request: Request): Step {
  return { request, cuts: [], isBodyApart: false, isChunked: false, isPipelined: false, readsLate: false };
}

function piecesOf({ cuts, isBodyApart, isChunked, request }: Step): string[] {
  const { method, path, host = '127.0.0.1', body } = request;
  const length = isChunked ? 'Transfer-Encoding: chunked' : `Content-Length: ${body?.length}`;
  const head = `${method} ${path} HTTP/1.1\r\nHost: ${host}\r\n${body === undefined ? '' : `${length}\r\n`}\r\n`;
  const text = head + (body && isChunked ? `${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n` : (body ?? ''));
  const places = [0, ...cuts.map((cut) => Math.floor((cut * text.length) / 1000)), isBodyApart ? head.length : 0];
  places.sort((a, b) => a - b);
  return places.map((from, index) => text.slice(from, places[index + 1])).filter((piece) => piece !== '');
}

/** The first answer in the text, and where it ends; undefined while it is incomplete. */
function firstAnswer(text: string): readonly [Answer, number] | undefined {
  let at = text.indexOf('\r\n\r\n') + 4;
  if (at < 4) return undefined;
  const [head, status] = [text.slice(0, at), Number(text.slice(9, 12))];
  if (!/^transfer-encoding: chunked/im.test(head)) {
    const end = at + Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0);
    return end > text.length ? undefined : [{ status, body: text.slice(at, end) }, end];
  }
  for (let body = ''; ;) {
    const from = text.indexOf('\r\n', at) + 2;
    const size = Number.parseInt(text.slice(at, from), 16);
    at = from + size + 2;
    if (from < 2 || at > text.length) return undefined;
    if (size === 0) return [{ status, body }, at];
    body += text.slice(from, from + size);
  }
}

/** The answers that arrive before the connection ends. */
export async function converse({ port, tls }: Place, steps: readonly Step[]): Promise<Answer[]> {
  const socket: Socket = tls ? connectTls({ port, host: '127.0.0.1', ...tls }) : connect(port, '127.0.0.1');
  await nextEvent(socket.setNoDelay(), tls ? 'secureConnect' : 'connect');
  const answers: Answer[] = [];
  let text = '';
  let look = (): void => {};
  socket.setEncoding('latin1').setTimeout(20_000, () => socket.destroy());
  socket.on('error', () => {}).on('close', () => look());
  socket.on('data', (chunk: string) => {
    text += chunk;
    for (let found = firstAnswer(text); found !== undefined; found = firstAnswer(text)) {
      answers.push(found[0]);
      text = text.slice(found[1]);
    }
    look();
  });
  for (const [index, step] of steps.entries()) {
    if (step.readsLate) setTimeout(() => socket.resume(), 3) && socket.pause();
    for (const piece of piecesOf(step)) await new Promise((written) => socket.write(piece, written));
    if (step.isPipelined && index < steps.length - 1) continue;
    await new Promise<void>((resolve) => {
      look = () => (answers.length > index || socket.destroyed) && resolve();
      look();
    });
  }
  socket.destroy();
  return answers;
}
