// Shell completion, tried out in bash, zsh and fish themselves.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { loadVerbs } from '../../cli/verbs.ts';
import { execute, temporaryDirectory } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { runToEnd } from './verb-run.ts';

const verbs = await loadVerbs();

async function script(name: string): Promise<string> {
  const { exitCode, stdout } = await runToEnd(['completion', name]);
  if (exitCode !== 0) throw new Error(`no script for ${name}`);
  return stdout;
}

const quoted = (words: readonly string[]) => ['rollcall', ...words].map((word) => `'${word}'`).join(' ');

/** For each shell, the program that prints what the script offers for the last word. */
const programs = {
  bash: (text, words) => `${text}
    COMP_WORDS=(${quoted(words)}); COMP_CWORD=${words.length}; _rollcall; printf '%s\\n' "\${COMPREPLY[@]}"`,
  // The real compadd works only in the line editor of a terminal.
  zsh: (text, words) => `compdef() {}; _files() {}; compadd() { shift; print -l -- \${(M)@:#$words[CURRENT]*} }
    ${text}
    words=(${quoted(words)}); CURRENT=${words.length + 1}; _rollcall`,
  // Fish loads completions only for a command that exists.
  fish: (text, words) => `function rollcall; end
    ${text}
    complete --do-complete 'rollcall ${words.join(' ')}' | string match -- '${words.at(-1)}*'`,
} satisfies Record<string, (text: string, words: readonly string[]) => string>;

async function offered(t: ExecutionContext, name: keyof typeof programs, line: string): Promise<string> {
  const home = temporaryDirectory(t);
  const file = join(home, 'program');
  writeFileSync(file, programs[name](await script(name), line.split(' ')));
  const { stderr, stdout } = await execute(name, [file], { env: { HOME: home } });
  t.is(stderr, '', line);
  return (stdout.match(/\S+/g) ?? []).sort().join(' ');
}

for (const name of ['bash', 'zsh', 'fish'] as const) {
  (name === 'bash' ? test : withTools(name))(
    `${name} completes commands, the words of verbs, and their flags`,
    async (t) => {
      for (const [line, words] of Object.entries({
        me: 'member',
        se: 'server service',
        'lease ': 'grant keep-alive list revoke timetolive',
        'lease timetolive --k': '--keepalive-time --keepalive-timeout --key --keys --kratos-prefix',
        '-w json --hex role g': 'get grant-permission',
        '--endpoints a:1 me': 'member',
        'get member li': '',
        'completion ': 'bash fish zsh',
      })) {
        t.is(await offered(t, name, line), words, line);
      }
    },
  );
}

test('every verb is in every script', async (t) => {
  for (const name of Object.keys(programs)) {
    const text = await script(name);
    for (const verb of verbs) {
      for (const word of verb.name.split(' ')) t.true(text.includes(word), `${name}: ${verb.name}`);
    }
  }
});

test('a shell that there is no script for is refused with those there are', async (t) => {
  for (const argv of [['completion'], ['completion', 'powershell'], ['completion', 'bash', 'zsh']]) {
    t.deepEqual(await runToEnd(argv), {
      exitCode: 128,
      stdout: '',
      stderr: 'Error: completion command needs one shell as its argument: bash, zsh, fish\n',
    });
  }
});
