import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import test from 'ava';
import { readEnvironmentFile } from '../../../common/files/environment-file.ts';
import { FileProblem } from '../../../common/files/file-problem.ts';
import { decodePem, decodeText, readUserBytes, readUserBytesLater } from '../../../common/files/user-file.ts';

function savedForms(text: string): Buffer[] {
  return ['\n', '\r\n'].flatMap((end) => {
    const [plain, marked] = [text.replaceAll('\n', end), `\ufeff${text.replaceAll('\n', end)}`];
    return [
      Buffer.from(plain),
      Buffer.from(marked),
      Buffer.from(marked, 'utf16le'),
      Buffer.from(marked, 'utf16le').swap16(),
    ];
  });
}

test('text is the same with every byte order mark and line end', (t) => {
  for (const bytes of savedForms('a: köln 😀\nb\n')) t.is(decodeText(bytes), 'a: köln 😀\nb\n');
  t.is(decodeText(Buffer.from('\ufeffa\r\ufeffb\r')), 'a\nb\n');
});

test('any other encoding is refused with its cause', (t) => {
  for (const [bytes, cause] of [
    [Buffer.from('a: 1\nb: köln\n', 'latin1'), /^f:2: is not UTF-8/],
    [Buffer.from('# köln\n', 'latin1'), /^f:1: is not UTF-8/],
    [Buffer.from('a: 1', 'utf16le'), /^f: .*UTF-16 without a byte order mark/],
    [Buffer.from('\ufeff\0a\0', 'utf16le'), /^f: .*UTF-32/],
    [Buffer.from('\ufeffa: 1', 'utf16le').subarray(0, -1), /^f: is damaged UTF-16/],
  ] as const)
    t.regex(t.throws(() => decodeText(bytes), { instanceOf: FileProblem }).in('f'), cause);
});

test('a key is read however it was saved, and DER stays as it is', (t) => {
  const { privateKey } = generateKeyPairSync('ed25519');
  const pem = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  for (const bytes of [...savedForms(pem), Buffer.from(`Köln\n${pem}`, 'latin1')]) {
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
