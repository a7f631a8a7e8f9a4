// Which ports cause the warning at the start of a role.

import test from 'ava';
import type { ListenAddress } from '../../../../common/port/serve/client-port.ts';
import { warnOfExposure } from '../../../../common/port/serve/exposure.ts';
import type { ServerTls } from '../../../../common/tls/server-tls.ts';
import { RecordingLogger } from '../../../harness/recording-logger.ts';

const tls = (requestCert: boolean): { tls: ServerTls } => ({ tls: { options: { requestCert } } as ServerTls });

function warning(address: Partial<ListenAddress>, hasUsers = false): string | undefined {
  const log = new RecordingLogger();
  warnOfExposure([{ address: { host: '10.0.0.1', port: 1, ...address }, allows: 'read', hasUsers }], log);
  return log.messages[0];
}

test('a port that everybody on the network can use is reported in one line, with what to do', (t) => {
  t.is(
    warning({}),
    'UNPROTECTED: anyone who reaches http://10.0.0.1:1 can read. ' +
      'Require certificates or passwords, or listen on 127.0.0.1: see docs/reference/security.md',
  );
  for (const host of ['', '0.0.0.0', '::', 'fd00::1']) t.truthy(warning({ host }), host);
  t.regex(warning(tls(false)) ?? '', /https:\/\/10\.0\.0\.1:1 can read/);
  t.truthy(warning({ ...tls(true), alsoPlain: true }));
});

test('a port without HTTP is named by its own protocol', (t) => {
  const log = new RecordingLogger();
  warnOfExposure([{ address: { host: '0.0.0.0', port: 5432 }, protocol: 'tcp', allows: 'use the service db' }], log);
  t.regex(log.messages[0] ?? '', /tcp:\/\/0\.0\.0\.0:5432 can use the service db/);
});

test('loopback, Unix sockets, client certificates and passwords are not reported', (t) => {
  for (const host of ['localhost', '127.0.0.1', '127.0.0.5', '::1']) t.is(warning({ host }), undefined, host);
  t.is(warning({ host: '', port: 0, path: '/run/x' }), undefined);
  t.is(warning(tls(true)), undefined);
  t.is(warning({}, true), undefined);
});
