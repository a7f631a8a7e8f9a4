// Makes sure that a verb prints only JSON. The verb's own JSON passes. Its text becomes one object,
// `{"token":"…","messages":["…"]}`, with the fields that the verb has given to `write`.

import { attempt } from '../../common/runtime/attempt.ts';
import type { Fields, Output } from './output.ts';

/** They run until they are stopped, or for long, so each event is an object on a line of its own. */
const streamingVerbs: readonly string[] = ['service register', 'service watch', 'cert rotate'];

/** Runs the verb called `name` with an output that has only JSON on stdout. */
export async function withJsonOutput(
  name: string,
  out: Output,
  run: (out: Output) => Promise<number>,
): Promise<number> {
  const isStream = streamingVerbs.includes(name);
  let text = '';
  let fields: Record<string, unknown> = {};
  let hasPrinted = false;
  const print = (chunk: string | Uint8Array): void => {
    hasPrinted = true;
    out.write(chunk);
  };
  const flush = (): void => {
    const messages = text.split('\n').filter((line) => line !== '');
    if (isJson(text)) print(text);
    // A second document would break the parser of a script.
    else if (hasPrinted && !isStream) for (const line of messages) out.complain(line);
    else print(`${JSON.stringify({ ...fields, messages })}\n`);
    [text, fields] = ['', {}];
  };
  const write = (chunk: string | Uint8Array, more: Fields = {}): void => {
    if (typeof chunk !== 'string' || isJson(chunk)) {
      print(chunk);
      return;
    }
    text += chunk;
    for (const [field, value] of Object.entries(more)) {
      const earlier = fields[field];
      fields[field] = Array.isArray(earlier) ? earlier.concat(value) : value;
    }
    if (isStream) flush();
  };
  try {
    const exitCode = await run({ ...promptingOnStderr(out), write });
    if (exitCode === 0 && !isStream) flush();
    return exitCode;
  } finally {
    // A verb that fails may have done a part of its work.
    if (text !== '') flush();
  }
}

/** For commands whose stdout may be read by a program. */
export function promptingOnStderr(out: Output): Output {
  if (out.terminals?.stdout && !out.terminals.stderr) return { ...out, prompt: out.prompt ?? out.write };
  return { ...out, prompt: (text) => (text === '\n' ? undefined : out.complain(text)) };
}

function isJson(text: string): boolean {
  return /^[[{]/.test(text) && text.endsWith('\n') && attempt((): unknown => JSON.parse(text)) !== undefined;
}
