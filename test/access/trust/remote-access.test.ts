import test from 'ava';
import { remoteAccess } from '../../../access/trust/remote-access.ts';

function access(urls: string[], file?: string) {
  const readFile = (path: string): string => {
    if (path === '/sites/dc2.env' && file !== undefined) return file;
    throw Object.assign(new Error('no such file'), { code: 'ENOENT' });
  };
  return remoteAccess({ name: 'dc2', urls, clusterId: '', lanAddresses: false }, { directory: '/sites', readFile });
}

const user = 'ROLLCALL_USER=reader\nROLLCALL_PASSWORD=secret\n';

test('a password goes only to URLs that the file vouches for, by a CA or by name', (t) => {
  const refused = { message: /^\/sites\/dc2\.env: the password is not sent to https?:\/\/b:1/ };
  t.throws(() => access(['http://b:1'], user), refused);
  t.throws(() => access(['https://b:1'], user), refused);
  t.throws(() => access(['https://a:1', 'http://b:1'], `${user}ROLLCALL_CACERT=/ca.crt`), refused);
  t.throws(() => access(['http://a:1', 'http://b:1'], `${user}ROLLCALL_ENDPOINTS=a:1`), refused);
  t.regex(access(['https://b:1'], `${user}ROLLCALL_CACERT=/ca.crt`).fingerprint, /secret/);
  t.regex(access(['http://b:1'], `${user}ROLLCALL_ENDPOINTS=a:1,b:1`).fingerprint, /secret/);
});

test('without a file there are no credentials, and a wrong file is named', (t) => {
  t.notRegex(access(['http://b:1']).fingerprint, /reader/);
  t.throws(() => access(['http://b:1'], 'export ROLLCALL_USER=a:b'), { message: /line 1: .*"export"/ });
  t.throws(() => access(['http://b:1'], 'ROLLCALL_USER=reader'), { message: /^\/sites\/dc2\.env: .*needs a password/ });
});

test('a password in a URL of the file appears in no message', (t) => {
  for (const urls of [
    'https://reader:hunter2@b:1',
    'reader:hunter2@b:1',
    'http://a:1,https://reader:hunter2@b:1',
    'https://reader:hunter2,hunter2/?@ hunter2@b:1',
    'http://a:1,http://b:1?password=hunter2',
  ]) {
    const { message } = t.throws(() => access(['http://b:1'], `ROLLCALL_ENDPOINTS=${urls}`));
    t.regex(message, /^\/sites\/dc2\.env: ROLLCALL_ENDPOINTS: /);
    t.notRegex(message, /hunter2/);
  }
});
