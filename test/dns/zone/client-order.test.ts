import test from 'ava';
import { buildQuery } from '../harness/build-query.ts';
import { decodeMessage } from '../harness/decode-message.ts';
import { manyInstances, TestZone } from '../harness/zone-view.ts';

/** How many different truncated answers a client at this address gets from these hosts. */
function selections(address: string, hosts: readonly string[]): number {
  const answers = hosts.map((host) => {
    const { responder } = new TestZone({ host, registry: manyInstances('web', 50) });
    const query = buildQuery('web.service.rollcall.internal');
    const { answer } = decodeMessage(responder.respond(query, { transport: 'udp', address }) as Buffer);
    return answer.toSorted().join();
  });
  return new Set(answers).size;
}

test('clients on loopback get a selection of their host, and others the same from every host', (t) => {
  const hosts = ['host-1', 'host-2', 'host-3', 'host-1'];
  for (const address of ['127.0.0.1', '127.0.0.53', '::1', '::ffff:127.0.0.1', '169.254.1.1']) {
    t.is(selections(address, hosts), 3, address);
  }
  t.is(selections('10.0.0.7', hosts), 1);
});
