// Asks for passwords: typed at a terminal without being shown, or read line by line from a pipe,
// like etcdctl.

import type { Readable } from 'node:stream';
import type { CredentialValues } from '../common/client/auth/read-credentials.ts';
import { badArgs, ExitError } from './exit-error.ts';
import type { SessionEnvironment } from './session.ts';
import { createLineReader } from './terminal/line-reader.ts';
import type { Output } from './terminal/output.ts';

/** No real password is longer; a longer one is probably a file passed by mistake. */
const secretCharsMax = 4_096;
/** The exit code that shells report for SIGINT, which a terminal in raw mode does not send. */
const interruptedCode = 130;

interface Terminal extends Readable {
  readonly isTTY: true;
  setRawMode(raw: boolean): unknown;
}

type Ask = (prompt: string) => Promise<string>;

/** Asks for a new password twice. */
export async function askNewPassword(
  environment: Pick<SessionEnvironment, 'input' | 'out'>,
  user: string,
): Promise<string> {
  const ask = secretReader(environment);
  const password = await ask(`Password of ${user}: `);
  if (password === '') throw badArgs('empty password');
  if ((await ask(`Type password of ${user} again for confirmation: `)) !== password) {
    throw badArgs('given passwords are different');
  }
  return password;
}

/**
 * Asks for the password of --user if no setting has it and there is a terminal. Standard input that
 * is a file or a pipe is for the command.
 */
export async function withPassword<T extends CredentialValues>(
  values: T,
  { input, out }: Pick<SessionEnvironment, 'input' | 'out'>,
): Promise<T> {
  const isGiven = values.user.includes(':') || values.password !== '' || values.passwordFile !== '';
  if (values.user === '' || isGiven || !isTerminal(input)) return values;
  return { ...values, password: await askTerminal(input, out, 'Password: ') };
}

/** The first word of the first line of input (`--interactive=false`). */
export async function readPassword(input: Readable): Promise<string> {
  const lines = createLineReader(input);
  const line = (await lines.next()) ?? lines.rest();
  return line.trim().split(/\s+/)[0] ?? '';
}

function secretReader({ input, out }: Pick<SessionEnvironment, 'input' | 'out'>): Ask {
  if (isTerminal(input)) return (prompt) => askTerminal(input, out, prompt);
  const lines = createLineReader(input);
  return async (prompt) => {
    show(out, prompt);
    const line = (await lines.next()) ?? lines.rest();
    show(out, '\n');
    return line.replace(/\r$/, '');
  };
}

function show(out: Output, text: string): void {
  if (out.prompt === undefined) out.write(text);
  else out.prompt(text);
}

export function isTerminal(input: Readable): input is Terminal {
  return 'isTTY' in input && input.isTTY === true;
}

async function askTerminal(terminal: Terminal, out: Output, prompt: string): Promise<string> {
  show(out, prompt);
  terminal.setRawMode(true);
  try {
    return await readKeys(terminal);
  } finally {
    terminal.setRawMode(false);
    terminal.pause();
    show(out, '\n');
  }
}

function readKeys(terminal: Terminal): Promise<string> {
  return new Promise((resolve, reject) => {
    let secret: string[] = [];
    const end = (settle: () => void): void => {
      terminal.off('data', take);
      settle();
    };
    const take = (chunk: Buffer): void => {
      for (const key of chunk.toString()) {
        if (key === '\r' || key === '\n' || key === '\x04') {
          end(() => resolve(secret.join('')));
          return;
        }
        if (key === '\x03') end(() => reject(new ExitError(interruptedCode, 'interrupted')));
        if (key === '\x7f' || key === '\b') secret.pop();
        else if (key === '\x15') secret = [];
        else secret.push(key);
        if (secret.length > secretCharsMax) {
          end(() => reject(badArgs(`a password has at most ${secretCharsMax} characters`)));
        }
      }
    };
    terminal.on('data', take);
    terminal.resume();
  });
}
