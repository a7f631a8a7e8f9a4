// Shell completion, tried out in bash itself. The scripts for other shells are parsed by those
// shells where they are installed.

import { execFile } from 'node:child_process';
import test, { type ExecutionContext } from 'ava';
import { verbs } from '../../cli/verbs.ts';
import { pathOf } from '../harness/installed.ts';
import { runToEnd } from './verb-run.ts';

interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function shell(name: string, args: readonly string[]): Promise<Ran | undefined> {
  const path = pathOf(name);
  if (path === undefined) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    execFile(path, args, { timeout: 10_000 }, (error, stdout, stderr) => {
      resolve({ code: error === null ? 0 : Number(error.code ?? 1), stdout, stderr });
    });
  });
}

async function script(name: string): Promise<string> {
  const { exitCode, stdout } = await runToEnd(['completion', name]);
  if (exitCode !== 0) throw new Error(`no script for ${name}`);
  return stdout;
}

/** Completions that bash offers for the last of these words. */
async function offered(t: ExecutionContext, words: readonly string[]): Promise<readonly string[]> {
  const typed = ['rollcall', ...words].map((word) => `'${word}'`).join(' ');
  const program = `${await script('bash')}
COMP_WORDS=(${typed}); COMP_CWORD=${words.length}; _rollcall; printf '%s\\n' "\${COMPREPLY[@]}"`;
  const ran = await shell('bash', ['-c', program]);
  if (ran === undefined) throw new Error('bash is not installed');
  t.is(ran.stderr, '', words.join(' '));
  return ran.stdout.split('\n').filter((line) => line !== '');
}

test('bash completes commands, the words of verbs, and their flags', async (t) => {
  t.deepEqual(await offered(t, ['me']), ['member']);
  t.deepEqual(await offered(t, ['se']), ['server', 'service']);
  t.deepEqual(await offered(t, ['lease', '']), ['grant', 'revoke', 'timetolive', 'list', 'keep-alive']);
  t.deepEqual(await offered(t, ['lease', 'timetolive', '--k']), [
    '--keys',
    '--keepalive-time',
    '--keepalive-timeout',
    '--key',
    '--kratos-prefix',
  ]);
  t.deepEqual(await offered(t, ['-w', 'json', '--hex', 'role', 'g']), ['get', 'grant-permission']);
  t.deepEqual(await offered(t, ['get', 'member', 'li']), []);
  t.deepEqual(await offered(t, ['completion', '']), ['bash', 'zsh', 'fish']);
});

test('every verb is in every script', async (t) => {
  for (const name of ['bash', 'zsh', 'fish']) {
    const text = await script(name);
    for (const verb of verbs) {
      for (const word of verb.name.split(' ')) t.true(text.includes(word), `${name}: ${verb.name}`);
    }
    const ran = name === 'fish' ? await shell('fish', ['-n', '-c', text]) : await shell(name, ['-n', '-c', text]);
    if (ran === undefined) t.log(`${name} is not installed: its script is not tried out`);
    else t.is(ran.code, 0, ran.stderr);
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
