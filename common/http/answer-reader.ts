// Reads the response to a health check: its status, the few headers that a check needs, and the
// start of its body. Pure. The connection carries nothing else, so nothing after the status line
// can be wrong enough to matter: lines may end in LF, and headers may be long, folded, repeated or
// contradictory. A body that cannot be read ends there.

/** What the server sent is no HTTP response. */
export class AnswerError extends Error {
  override readonly name = 'AnswerError';
}

export interface HttpAnswer {
  readonly code: number;
  readonly reason: string;
  readonly location: string | undefined;
  readonly contentType: string;
  readonly body: Buffer;
}

/** Everything that is not body: heads, also of 1xx responses, and the lines between chunks. */
const lineBytesMax = 1024 * 1024;
/** The rest of a body is read and discarded, so that the server can finish it. An endless one ends here. */
const readBytesMax = 8 * 1024 * 1024;
const statusStart = 'HTTP/';
const statusLine = /^HTTP\/\d(?:\.\d)? +([1-9]\d\d)(?:[ \t]|$)/;
const neededHeaders: readonly string[] = ['location', 'content-type', 'content-length', 'transfer-encoding'];

export class AnswerReader {
  readonly #method: string;
  readonly #bodyBytesMax: number;
  #state: 'status' | 'headers' | 'chunk size' | 'body' | 'over' = 'status';
  /** The start of a line whose end has not arrived. */
  #line = '';
  #lineBytes = 0;
  #status = { code: 0, reason: '' };
  /** The first value of each. */
  readonly #headers = new Map<string, string>();
  #hasHead = false;
  #isChunked = false;
  /** Bytes that the body, or its current chunk, still has. */
  #left = 0;
  readonly #body: Buffer[] = [];
  #bodyBytes = 0;

  /** `method` is that of the request. The answer has the first `bodyBytesMax` of its body. */
  constructor(method: string, bodyBytesMax: number) {
    this.#method = method;
    this.#bodyBytesMax = bodyBytesMax;
  }

  get isOver(): boolean {
    return this.#state === 'over';
  }

  /** With the body so far; undefined until the head of the final response is complete. */
  get answer(): HttpAnswer | undefined {
    if (!this.#hasHead) return undefined;
    const contentType = this.#headers.get('content-type') ?? '';
    return { ...this.#status, location: this.#headers.get('location'), contentType, body: Buffer.concat(this.#body) };
  }

  /** Throws an AnswerError. */
  receive(chunk: Buffer): void {
    for (let at = 0; at < chunk.length && !this.isOver;) {
      at = this.#state === 'body' ? this.#readBody(chunk, at) : this.#readLine(chunk, at);
    }
  }

  /** The server has closed its side, which also ends a head. Throws an AnswerError. */
  end(): void {
    // The last line may lack its end, and the empty line after it.
    for (let feeds = 0; feeds < 2 && !this.#hasHead; feeds++) this.receive(Buffer.of(0x0a));
    this.#state = 'over';
  }

  #readLine(chunk: Buffer, start: number): number {
    const feed = chunk.indexOf(0x0a, start);
    const end = feed === -1 ? chunk.length : feed + 1;
    const isStart = this.#state === 'status' && this.#line.length < statusStart.length;
    this.#line += chunk.toString('latin1', start, end);
    this.#lineBytes += end - start;
    if (this.#lineBytes > lineBytesMax) {
      if (!this.#hasHead) throw new AnswerError(`the response has more than ${lineBytesMax} bytes of headers`);
      this.#state = 'over';
    } else if (feed !== -1) {
      const line = this.#line.trimEnd();
      this.#line = '';
      if (this.#state === 'status') this.#readStatus(line);
      else if (this.#state === 'headers') this.#readHeader(line);
      else this.#readChunkSize(line);
    } else if (isStart && !statusStart.startsWith(this.#line.slice(0, statusStart.length).trimEnd())) {
      throw notHttp();
    }
    return end;
  }

  #readStatus(line: string): void {
    if (line === '') return;
    const [start, code] = statusLine.exec(line) ?? [];
    if (start === undefined) throw notHttp();
    this.#status = { code: Number(code), reason: line.slice(start.length).trim() };
    this.#headers.clear();
    this.#state = 'headers';
  }

  #readHeader(line: string): void {
    if (line === '') {
      this.#endHead();
      return;
    }
    const colon = line.indexOf(':');
    const name = line.slice(0, Math.max(0, colon)).trimEnd().toLowerCase();
    if (neededHeaders.includes(name) && !this.#headers.has(name)) this.#headers.set(name, line.slice(colon + 1).trim());
  }

  /** RFC 9112 section 6.3. */
  #endHead(): void {
    const { code } = this.#status;
    if (code < 200 && code !== 101) {
      this.#state = 'status';
      return;
    }
    this.#hasHead = true;
    this.#isChunked = /chunked/i.test(this.#headers.get('transfer-encoding') ?? '');
    const length = Number.parseInt(this.#headers.get('content-length') ?? '', 10);
    this.#left = length >= 0 ? length : Number.POSITIVE_INFINITY;
    if (this.#method === 'HEAD' || code === 101 || code === 204 || code === 304) this.#state = 'over';
    else if (this.#isChunked) this.#state = 'chunk size';
    else this.#state = this.#left === 0 ? 'over' : 'body';
  }

  #readChunkSize(line: string): void {
    // The end of the chunk before it.
    if (line === '') return;
    this.#left = Number.parseInt(line, 16);
    this.#state = this.#left > 0 ? 'body' : 'over';
  }

  #readBody(chunk: Buffer, start: number): number {
    const part = chunk.subarray(start, start + Math.min(this.#left, readBytesMax - this.#bodyBytes));
    const room = this.#bodyBytesMax - this.#bodyBytes;
    if (room > 0) this.#body.push(Buffer.from(part.subarray(0, room)));
    this.#bodyBytes += part.length;
    this.#left -= part.length;
    if (this.#bodyBytes === readBytesMax) this.#state = 'over';
    else if (this.#left === 0) this.#state = this.#isChunked ? 'chunk size' : 'over';
    return start + part.length;
  }
}

function notHttp(): AnswerError {
  return new AnswerError('Parse Error: the response is not HTTP');
}
