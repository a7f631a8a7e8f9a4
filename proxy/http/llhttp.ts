// llhttp, the HTTP/1 parser of Node.js, as WebAssembly. It comes from the package undici, whose
// version is pinned, so every Node.js reads the same bytes in the same way. This file only calls
// llhttp's C interface (llhttp.h); request-parser.ts decides what the parts of a request mean.

import { requireBeside } from '../../common/runtime/module-beside.ts';
import type { FieldLines } from './field-lines.ts';

export interface LlhttpHead {
  readonly method: string;
  /** Such as `1.1`. */
  readonly version: string;
  /** Takes the place of all calls of `name` and `value`, for a short head in one chunk whose fields have this form. */
  readonly lines: FieldLines | undefined;
}

/** A part that is split between chunks is reported once for each. Listeners must not throw. */
export interface LlhttpListener {
  url(text: string): void;
  /** The name of a header field, or after the body that of a trailer field. */
  name(text: string): void;
  /** Reported for every field, even if it is empty. It may end with blanks. */
  value(text: string): void;
  /** The head is complete. */
  head(head: LlhttpHead): void;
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
/** A part of a text keeps all of it in memory, and host names are cached. */
const usualHeadBytes = 4096;

const Part = { url: 0, name: 1, value: 2 } as const;
const partNames = ['url', 'name', 'value'] as const;

/** Where llhttp has found the texts that are not reported yet. */
class Spans {
  count = 0;
  /** Each span has a byte of the input, or follows one. */
  readonly parts = new Uint8Array(inputBytesMax + 1);
  readonly starts = new Int32Array(inputBytesMax + 1);
  readonly ends = new Int32Array(inputBytesMax + 1);

  add(part: number, at: number, length: number): number {
    this.parts[this.count] = part;
    this.starts[this.count] = at;
    this.ends[this.count++] = at + length;
    return HPE_OK;
  }

  /** Whether they are a target and fields, and the bytes from the first field on are what `linesOf` makes of those. */
  areRegular(bytes: Buffer): boolean {
    const { count, parts, starts, ends } = this;
    if (count < 3 || count % 2 === 0 || parts[0] !== Part.url) return false;
    for (let name = 1, value = 2; value < count; name += 2, value += 2) {
      const nameEnd = ends[name]!;
      const valueEnd = ends[value]!;
      const isField = parts[name] === Part.name && parts[value] === Part.value;
      const isJoined = starts[value] === nameEnd + 2 && bytes[nameEnd] === 0x3a && bytes[nameEnd + 1] === 0x20;
      const isTrimmed = bytes[nameEnd - 1]! > 0x20 && bytes[nameEnd + 2]! > 0x20 && bytes[valueEnd - 1]! > 0x20;
      const isEnded = bytes[valueEnd] === 0x0d && bytes[valueEnd + 1] === 0x0a;
      const isAdjacent = value + 1 === count || starts[value + 1] === valueEnd + 2;
      if (!(isField && isJoined && isTrimmed && isEnded && isAdjacent)) return false;
    }
    return true;
  }
}

/** One instance serves all parsers: `execute` is synchronous, and none calls it for another. */
class Machine {
  readonly library: Library;
  /** Where the library reads its input. */
  readonly #input: number;
  readonly #methods = new Map<number, string>();
  #view: Buffer = Buffer.alloc(0);
  readonly #spans = new Spans();
  /** The arguments of the `execute` in progress, and whether the request has begun in that chunk. */
  #running: { readonly chunk: Buffer; readonly listener: LlhttpListener; hasBegun: boolean } | undefined;

  constructor() {
    const spans = this.#spans;
    const env = {
      wasm_on_message_begin: (_parser: number) => {
        this.#running!.hasBegun = true;
        return HPE_OK;
      },
      wasm_on_status: () => HPE_OK,
      wasm_on_url: (_parser: number, at: number, length: number) => spans.add(Part.url, at, length),
      wasm_on_header_field: (_parser: number, at: number, length: number) => spans.add(Part.name, at, length),
      wasm_on_header_value: (_parser: number, at: number, length: number) => spans.add(Part.value, at, length),
      wasm_on_headers_complete: (parser: number) => {
        const version = `${this.library.llhttp_get_http_major(parser)}.${this.library.llhttp_get_http_minor(parser)}`;
        const lines = this.#takeLines();
        this.#reportSpans();
        this.#running!.listener.head({ method: this.#methodOf(parser), version, lines });
        return HPE_OK;
      },
      wasm_on_body: (_parser: number, at: number, length: number) => {
        const { chunk, listener } = this.#running!;
        listener.data(chunk.subarray(at - this.#input, at - this.#input + length));
        return HPE_OK;
      },
      wasm_on_message_complete: (_parser: number) => {
        this.#reportSpans();
        this.#running!.listener.end();
        return HPE_PAUSED;
      },
    };
    const code: Buffer = requireBeside(import.meta.url, 'llhttp-code.cts');
    this.library = new WebAssembly.Instance(new WebAssembly.Module(code), { env }).exports;
    this.#input = this.library.malloc(inputBytesMax);
  }

  execute(parser: number, chunk: Buffer, listener: LlhttpListener): number | LlhttpError {
    const { library } = this;
    // The view is empty at first, and after the memory has grown.
    if (this.#view.length === 0) this.#view = Buffer.from(library.memory.buffer);
    const length = chunk.copy(this.#view, this.#input, 0, inputBytesMax);
    this.#running = { chunk, listener, hasBegun: false };
    const errno = library.llhttp_execute(parser, this.#input, length);
    this.#reportSpans();
    this.#running = undefined;
    if (errno === HPE_OK) return length;
    if (errno === HPE_PAUSED) return library.llhttp_get_error_pos(parser) - this.#input;
    const reason = this.#textAt(library.llhttp_get_error_reason(parser));
    return { code: this.#textAt(library.llhttp_errno_name(errno)), reason };
  }

  /** Reports the target and returns the fields, if the spans are a whole head that needs no repair. */
  #takeLines(): FieldLines | undefined {
    const { count, starts, ends } = this.#spans;
    const { hasBegun, listener } = this.#running!;
    if (!hasBegun || !this.#spans.areRegular(this.#view)) return undefined;
    const start = starts[0]!;
    const end = ends[count - 1]! + '\r\n'.length;
    if (end - start > usualHeadBytes) return undefined;
    // Each conversion is a call into Node.
    const text = this.#view.toString('latin1', start, end);
    this.#spans.count = 0;
    listener.url(text.slice(0, ends[0]! - start));
    return text.slice(starts[1]! - start);
  }

  #reportSpans(): void {
    const { count, parts, starts, ends } = this.#spans;
    this.#spans.count = 0;
    for (let index = 0; index < count; index++) {
      this.#running!.listener[partNames[parts[index]!]!](this.#view.toString('latin1', starts[index], ends[index]));
    }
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
