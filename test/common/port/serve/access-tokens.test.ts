import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { AccessTokens, readTokenLines, tokenLine } from '../../../../common/port/serve/access-tokens.ts';
import { openTokenSource } from '../../../../common/port/serve/token-source.ts';
import { eventually } from '../../../harness/eventually.ts';
import { RecordingLogger } from '../../../harness/recording-logger.ts';
import { temporaryDirectory } from '../../../harness/rollcall.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

const deploy = 'b1gs8-deploy-token';
const uuid = '0b4a1f0e-6d0c-4a0c-9d53-8a2f6f7c5e10';

test('a file has digests and plain tokens, each with what it allows', (t) => {
  const text = `# who may do what\n\n${tokenLine(deploy, 'write', 'deploy')}\r\n  read\t${uuid} # dashboard\n`;
  t.false(text.includes(deploy));
  const tokens = new AccessTokens(readTokenLines(text));
  t.is(tokens.scopeOf(deploy), 'write');
  t.is(tokens.scopeOf(uuid), 'read');
  for (const wrong of ['', uuid.slice(1), `${uuid} `, text.match(/sha256:\w+/)![0]])
    t.is(tokens.scopeOf(wrong), undefined);
});

const mistakes: readonly (readonly [string, string])[] = [
  [`\n${uuid}`, 'line 2: expected "read TOKEN" or "write TOKEN"'],
  ['read', 'line 1: a token needs at least 16 characters'],
  ['\nwrite secret', 'line 2: a token needs at least 16 characters'],
  ['write sha256:12', 'line 1: expected 64 hexadecimal digits after sha256:'],
  [`read ${uuid}\n${tokenLine(uuid, 'write', '')}`, 'line 2: the same token as in line 1'],
];

for (const [text, message] of mistakes) {
  test(`a mistake is named without the token: ${message}`, (t) => {
    t.throws(() => readTokenLines(text), { message });
  });
}

test('a changed file takes effect; a broken one changes nothing and is reported once', async (t) => {
  const path = join(temporaryDirectory(t), 'tokens');
  await writeFile(path, `read ${uuid}\n`);
  const clock = new SimulatedClock();
  const log = new RecordingLogger();
  const source = openTokenSource(
    { token: { flag: '--http-token', text: deploy }, file: { flag: '--http-token-file', path } },
    { clock, log },
  );
  t.is(source.current?.scopeOf(uuid), 'read');
  t.is(source.current?.scopeOf(deploy), 'write');
  const looks = async (what: string, done: () => boolean): Promise<void> => {
    await eventually(what, async () => {
      await clock.runFor(2_000);
      return done();
    });
  };
  await writeFile(path, `write ${uuid}\n`);
  await looks('the new scope', () => source.current?.scopeOf(uuid) === 'write');
  await writeFile(path, `write ${uuid}\nnonsense\n`);
  await looks('the report', () => log.lines.some(({ level }) => level === 'error'));
  t.is(source.current?.scopeOf(uuid), 'write');
  await writeFile(path, '');
  await looks('no tokens but the fixed one', () => source.current?.scopeOf(uuid) === undefined);
  t.is(source.current?.scopeOf(deploy), 'write');
  t.is(log.lines.filter(({ level }) => level === 'error').length, 1);
  t.false(JSON.stringify(log.lines).includes(uuid));
  source.close();
});

test('a file that cannot be used at the start is an error that names it', async (t) => {
  const path = join(temporaryDirectory(t), 'tokens');
  const open = () =>
    openTokenSource(
      { token: { flag: '--http-token', text: '' }, file: { flag: '--http-token-file', path } },
      { clock: new SimulatedClock(), log: new RecordingLogger() },
    );
  t.throws(open, { message: /^--http-token-file .*tokens: cannot be read: ENOENT/ });
  await writeFile(path, 'write short\n');
  t.throws(open, { message: /^--http-token-file .*tokens: line 1: a token needs at least 16 characters$/ });
});
