import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import test from 'ava';
import { readEnvironmentFile } from '../../../common/files/environment-file.ts';
import { FileProblem } from '../../../common/files/file-problem.ts';
import {
  decodePem,
  decodeText,
  encodedLike,
  readUserBytes,
  readUserBytesLater,
} from '../../../common/files/user-file.ts';

function savedForms(text: string): Buffer[] {
  return ['\n', '\r\n', '\r']
    .flatMap((end) => ['', '\ufeff'].map((mark) => mark + text.replaceAll('\n', end)))
    .flatMap((each) => [Buffer.from(each), Buffer.from(each, 'utf16le'), Buffer.from(each, 'utf16le').swap16()]);
}

test('text is the same in every encoding and with every line end, and can be appended to', (t) => {
  for (const bytes of savedForms('a: köln 😀\nb\n')) {
    t.is(decodeText(Buffer.concat([bytes, encodedLike(bytes, 'c\n')])), 'a: köln 😀\nb\nc\n');
  }
});

test('Latin-1 is refused with its line, except in comments', (t) => {
  const error = t.throws(() => decodeText(Buffer.from('a: 1\nb: köln\n', 'latin1')), { instanceOf: FileProblem });
  t.regex(error.in('f'), /^f:2: is not UTF-8/);
  t.notThrows(() => decodeText(Buffer.from('# köln\na: 1 # köln\n', 'latin1')));
  t.throws(() => decodeText(Buffer.from('a: "x # köln"\n', 'latin1')));
  t.throws(() => decodeText(Buffer.from('#köln\n', 'latin1')));
});

test('a key is read however it was saved, and DER stays as it is', (t) => {
  const { privateKey } = generateKeyPairSync('ed25519');
  const pem = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  for (const bytes of [...savedForms(pem), Buffer.from(pem.replace(/^/gm, '  '))]) {
    t.true(createPrivateKey(decodePem(bytes)).equals(privateKey));
  }
  const der = privateKey.export({ type: 'pkcs8', format: 'der' });
  t.is(decodePem(der), der);
});

test('a file without an end is refused at the limit', async (t) => {
  t.throws(() => readUserBytes('/dev/zero'), { message: /larger than/ });
  await t.throwsAsync(readUserBytesLater('/dev/zero'), { message: /larger than/ });
});

test('environment files have the rules of systemd', (t) => {
  const { variables, lines, warnings } = readEnvironmentFile(
    [
      ...['  ', '  # a', '; b', '[member]', ' A = one two  ', 'B=a,\\', 'b', `C="x \\" \\n" 'y`, `z'`],
      ...['D=a # b', 'export E=1', 'F=a"b"\\ ', 'G='],
    ].join('\n'),
  );
  t.deepEqual(variables, { A: 'one two', B: 'a,b', C: 'x " \\ny\nz', D: 'a # b', F: 'a"b" ', G: '' });
  t.is(lines.get('D'), 10);
  t.deepEqual(
    warnings.map(({ line }) => line),
    [4, 10, 11],
  );
});
