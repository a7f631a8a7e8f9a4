// Sends the request of a health check on a connection of its own, and closes that afterwards.
// answer-reader.ts reads the response. Node's client is not used, because it refuses responses that
// curl and Consul accept.

import type { Duplex } from 'node:stream';
import { AnswerReader, type HttpAnswer } from './answer-reader.ts';

export interface HttpQuestion {
  readonly method: string;
  /** With the query. It must be valid in a request line, as the parts of a `URL` are. */
  readonly path: string;
  /** By name in lower case. Values have no line breaks. */
  readonly headers: Readonly<Record<string, readonly string[]>> & { readonly host: readonly string[] };
  readonly body: string;
  /** How much of the response's body is kept. */
  readonly bodyBytesMax: number;
  readonly signal: AbortSignal;
  /** Called once the code is known; the body may never end. */
  readonly onHead?: (soFar: () => HttpAnswer) => void;
}

/**
 * `socket` may still be connecting. Rejects unless the head of a response arrives; a body that
 * breaks off changes nothing.
 */
export function askHttp(socket: Duplex, question: HttpQuestion): Promise<HttpAnswer> {
  const { bodyBytesMax, method, onHead, signal } = question;
  const reader = new AnswerReader(method, bodyBytesMax);
  return new Promise((resolve, reject) => {
    let hasHead = false;
    const finish = (error?: unknown): void => {
      signal.removeEventListener('abort', abort);
      socket.destroy();
      const { answer } = reader;
      if (answer === undefined) reject(error ?? new Error('the connection was closed'));
      else resolve(answer);
    };
    const abort = (): void => finish(new Error('aborted'));
    const read = (step: () => void): void => {
      try {
        step();
        if (!hasHead && reader.answer !== undefined) {
          hasHead = true;
          onHead?.(() => reader.answer!);
        }
        if (reader.isOver) finish();
      } catch (error) {
        finish(error);
      }
    };
    socket.on('data', (chunk: Buffer) => read(() => reader.receive(chunk)));
    socket.on('end', () => read(() => reader.end()));
    socket.on('error', finish);
    socket.on('close', () => finish());
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort);
    socket.write(requestBytes(question));
  });
}

const methodsWithBody: readonly string[] = ['POST', 'PUT', 'PATCH'];

function requestBytes({ method, path, headers: { host, ...others }, body }: HttpQuestion): Buffer {
  const content = Buffer.from(body);
  const headers = {
    host: host.slice(0, 1),
    'user-agent': ['rollcall-agent'],
    accept: ['*/*'],
    connection: ['close'],
    ...others,
    'content-length': content.length > 0 || methodsWithBody.includes(method) ? [String(content.length)] : [],
    'transfer-encoding': [],
  };
  const lines = Object.entries(headers).flatMap(([name, values]) =>
    (name === 'cookie' ? [values.join('; ')] : values).map(
      (value) => `${capitalized(name)}: ${headerBytes(value)}\r\n`,
    ),
  );
  return Buffer.concat([Buffer.from(`${method} ${path} HTTP/1.1\r\n${lines.join('')}\r\n`, 'latin1'), content]);
}

/** One character for each byte. Text beyond Latin-1 is sent as UTF-8: its low bytes might be a line break. */
function headerBytes(value: string): string {
  return /[\u0100-\uffff]/.test(value) ? Buffer.from(value).toString('latin1') : value;
}

/** As curl and Consul send names: small servers compare them letter by letter. */
function capitalized(name: string): string {
  return name.replace(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
}
