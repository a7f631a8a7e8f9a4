// The arguments of this process with all their bytes. Node decodes them as UTF-8 and replaces
// invalid bytes with U+FFFD, so `put` would write a different key from the one given. Linux still
// has the original bytes.

import { textOf } from '../cli/format/byte-text.ts';
import { commandLine } from '../common/linux/processes.ts';

const replacementCharacter = '\ufffd';

/** Returns `argv` in the notation of byte-text.ts. */
export function rawArguments(argv: readonly string[]): readonly string[] {
  if (process.platform !== 'linux' || !argv.some((word) => word.includes(replacementCharacter))) return argv;
  const words = commandLine('self', 'latin1');
  // They are preceded by node, its own options and the script.
  return words.slice(-argv.length).map((word) => textOf(Buffer.from(word, 'latin1')));
}
