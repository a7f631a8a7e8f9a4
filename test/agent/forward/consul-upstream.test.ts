import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { ConsulUpstream } from '../../../agent/forward/consul-upstream.ts';
import { consulTls } from '../../../common/consul/consul-options.ts';
import { silentLogger } from '../../../common/log.ts';
import { certificates } from '../../harness/certificates.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { withOpenssl } from '../../harness/tools.ts';

withOpenssl("over https, a host verifies Consul's certificate and shows its own", async (t) => {
  const authority = await certificates(t);
  const files = await authority.issue('consul');
  const read = (path: string): string => readFileSync(path, 'utf8');
  const all = { ca: read(authority.cert), cert: read(files.cert), key: read(files.key) };
  const server = createServer({ ...all, requestCert: true }, (_, response) => response.end('true'));
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close());
  const url = new URL(`https://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const put = async (paths: { ca?: string; cert?: string; key?: string }): Promise<string> => {
    const { ca = '', cert = '', key = '' } = paths;
    const tls = consulTls({ consulCacert: ca, consulCert: cert, consulKey: key, consulTlsServerName: '' });
    const upstream = new ConsulUpstream({ url, tls, clock: new SimulatedClock(), log: silentLogger });
    const { signal } = new AbortController();
    const body = Buffer.from('b');
    return text(
      (
        await upstream.send({
          method: 'PUT',
          target: '/v1/kv/a',
          headers: {},
          body,
          kind: 'other',
          holder: ['a'],
          signal,
        })
      ).body,
    );
  };
  t.is(await put({ ...files, ca: authority.cert }), 'true');
  await t.throwsAsync(put(files), { message: /does not answer: [^;]*certificate/ });
  await t.throwsAsync(put({ ca: authority.cert }), { name: 'Refusal' });
  await t.throwsAsync(put({ ...files, key: files.cert }), { message: /^--consul-cert and --consul-key: expected/ });
});
