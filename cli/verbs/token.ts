// `token create`: a new token for the agent's HTTP API. Its file gets only the digest, so that
// anybody may read the file; the token itself is printed once.

import { readTokenLines, tokenLine } from '../../common/port/serve/access-tokens.ts';
import { newSecret } from '../../common/runtime/random.ts';
import { badArgs, ExitError, exitCodes } from '../exit-error.ts';
import { appendToFile, textOfFile } from '../settings/secret-files.ts';
import { defineVerb, flag, textFlag } from '../verb.ts';

export const tokenCreate = defineVerb({
  name: 'token create',
  usage: '[flags] FILE',
  summary: "creates a token for the agent's HTTP API and adds it to FILE",
  details:
    "Prints the token. FILE is that of the agent's --http-token-file; a running agent notices the change.\n" +
    "Clients send the token as Consul's do, in the header X-Consul-Token or Authorization: Bearer. To\n" +
    'revoke a token, delete its line.',
  options: {
    read: flag('the token may only read'),
    name: textFlag('', 'NAME', 'who uses it; stands at the end of its line'),
  },
  async run({ args, values, session }) {
    const [path = '', ...more] = args;
    if (path === '' || more.length > 0) throw badArgs('token create needs one argument, the file of the tokens');
    if (!/^[\w.@-]{0,64}$/.test(values.name)) {
      throw badArgs('--name: expected up to 64 letters, digits and the signs _ - . @');
    }
    const existing = await contentOf(path);
    const token = newSecret(session.random);
    const line = tokenLine(token, values.read ? 'read' : 'write', values.name);
    const text = existing === '' || existing.endsWith('\n') ? `${line}\n` : `\n${line}\n`;
    await appendToFile(path, text);
    session.out.write(`${token}\n`, { token });
    return 0;
  },
});

/** Also checks the file, because an agent ignores one with a mistake. */
async function contentOf(path: string): Promise<string> {
  const text = (await textOfFile(path)) ?? '';
  try {
    readTokenLines(text);
  } catch (error) {
    throw new ExitError(exitCodes.error, `${path}: ${(error as Error).message}`);
  }
  return text;
}
