// llhttp, the HTTP/1 parser of Node.js, as WebAssembly. It comes from the package undici, whose
// version is pinned, so every Node.js reads the same bytes in the same way. This file only calls
// llhttp's C interface (llhttp.h); request-parser.ts decides what the parts of a request mean.

import Module from 'node:module';

/** A part that is split between chunks is reported once for each. Listeners must not throw. */
export interface LlhttpListener {
  url(text: string): void;
  /** The name of a header field, or after the body that of a trailer field. */
  name(text: string): void;
  /** Reported for every field, even if it is empty. It may end with blanks. */
  value(text: string): void;
  /** The head is complete. `version` is such as `1.1`. */
  head(line: { readonly method: string; readonly version: string }): void;
  /** A part of the chunk that was passed to `execute`, without the framing. */
  data(chunk: Buffer): void;
  end(): void;
}

export interface LlhttpError {
  /** `HPE_INVALID_METHOD` */
  readonly code: string;
  readonly reason: string;
}

/** Parsers and texts are addresses in `memory`. */
interface Library {
  readonly memory: { readonly buffer: ArrayBuffer };
  malloc(bytes: number): number;
  llhttp_alloc(type: number): number;
  llhttp_free(parser: number): void;
  llhttp_execute(parser: number, data: number, length: number): number;
  llhttp_get_error_pos(parser: number): number;
  llhttp_get_error_reason(parser: number): number;
  llhttp_get_http_major(parser: number): number;
  llhttp_get_http_minor(parser: number): number;
  llhttp_get_method(parser: number): number;
  llhttp_errno_name(errno: number): number;
  llhttp_method_name(method: number): number;
}

/** TypeScript declares this only for browsers. */
declare const WebAssembly: {
  readonly Module: new (code: Buffer) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: Library };
};

const HTTP_REQUEST = 1;
const HPE_OK = 0;
const HPE_PAUSED = 21;
/** How much of a chunk one call reads. Each call copies it, also for a short pipelined request. */
const inputBytesMax = 16 * 1024;
const usualHeadBytes = 1024;

/** One instance serves all parsers: `execute` is synchronous, and none calls it for another. */
class Machine {
  readonly library: Library;
  /** Where the library reads its input. */
  readonly #input: number;
  readonly #methods = new Map<number, string>();
  #view: Buffer = Buffer.alloc(0);
  /** The arguments of the `execute` in progress. */
  #running: { readonly chunk: Buffer; readonly listener: LlhttpListener; text: string | undefined } | undefined;

  constructor() {
    const text = (part: 'url' | 'name' | 'value') => (_parser: number, at: number, length: number) => {
      this.#running!.listener[part](this.#textOf(at, length));
      return HPE_OK;
    };
    const env = {
      wasm_on_message_begin: () => HPE_OK,
      wasm_on_status: () => HPE_OK,
      wasm_on_url: text('url'),
      wasm_on_header_field: text('name'),
      wasm_on_header_value: text('value'),
      wasm_on_headers_complete: (parser: number) => {
        const version = `${this.library.llhttp_get_http_major(parser)}.${this.library.llhttp_get_http_minor(parser)}`;
        this.#running!.listener.head({ method: this.#methodOf(parser), version });
        return HPE_OK;
      },
      wasm_on_body: (_parser: number, at: number, length: number) => {
        const { chunk, listener } = this.#running!;
        listener.data(chunk.subarray(at - this.#input, at - this.#input + length));
        return HPE_OK;
      },
      wasm_on_message_complete: () => {
        this.#running!.listener.end();
        return HPE_PAUSED;
      },
    };
    const code: Buffer = Module.createRequire(import.meta.url)('./llhttp-code.cjs');
    this.library = new WebAssembly.Instance(new WebAssembly.Module(code), { env }).exports;
    this.#input = this.library.malloc(inputBytesMax);
  }

  execute(parser: number, chunk: Buffer, listener: LlhttpListener): number | LlhttpError {
    const { library } = this;
    // The view is empty at first, and after the memory has grown.
    if (this.#view.length === 0) this.#view = Buffer.from(library.memory.buffer);
    const length = chunk.copy(this.#view, this.#input, 0, inputBytesMax);
    this.#running = { chunk, listener, text: undefined };
    const errno = library.llhttp_execute(parser, this.#input, length);
    this.#running = undefined;
    if (errno === HPE_OK) return length;
    if (errno === HPE_PAUSED) return library.llhttp_get_error_pos(parser) - this.#input;
    const reason = this.#textAt(library.llhttp_get_error_reason(parser));
    return { code: this.#textAt(library.llhttp_errno_name(errno)), reason };
  }

  /** Each conversion is a call into Node, so the start of a chunk is converted once. */
  #textOf(at: number, length: number): string {
    const [running, start] = [this.#running!, at - this.#input];
    if (start < 0 || start + length > usualHeadBytes) return this.#view.toString('latin1', at, at + length);
    running.text ??= running.chunk.toString('latin1', 0, usualHeadBytes);
    return running.text.slice(start, start + length);
  }

  #methodOf(parser: number): string {
    const method = this.library.llhttp_get_method(parser);
    if (!this.#methods.has(method)) this.#methods.set(method, this.#textAt(this.library.llhttp_method_name(method)));
    return this.#methods.get(method)!;
  }

  #textAt(at: number): string {
    return this.#view.toString('latin1', at, this.#view.indexOf(0, at));
  }
}

let machine: Machine | undefined;

/** A port calls this before it listens, so that no request depends on reading a file. */
export function loadLlhttp(): Machine {
  machine ??= new Machine();
  return machine;
}

/** Parses one request. It holds memory of the library until `close`. */
export class Llhttp {
  readonly #machine: Machine;
  readonly #listener: LlhttpListener;
  readonly #parser: number;

  constructor(listener: LlhttpListener) {
    this.#machine = loadLlhttp();
    this.#listener = listener;
    this.#parser = this.#machine.library.llhttp_alloc(HTTP_REQUEST);
  }

  /**
   * Reads the start of a chunk, at most to the end of the request, and returns how many bytes it
   * has used. After the end or an error, only `close` may be called.
   */
  execute(chunk: Buffer): number | LlhttpError {
    return this.#machine.execute(this.#parser, chunk, this.#listener);
  }

  /** Must be called exactly once. */
  close(): void {
    this.#machine.library.llhttp_free(this.#parser);
  }
}
