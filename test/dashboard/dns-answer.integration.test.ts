// The DNS answer on the dashboard is what dig prints when it asks our responder.

import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { dnsAnswer } from '../../dashboard/dns-answer.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { rollcallLayout } from '../../registry/model/key-layout.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

const stored: Readonly<Record<string, string>> = {
  'web/host-a~web.1~abc': '{"localId":"web.1","address":"10.0.0.1","port":80,"weight":3,"priority":2}',
  'web/web-2': '10.0.0.2:81',
  'web/web-3': '{"address":"10.0.0.3","port":82,"status":"critical"}',
  'web/web-4': '{"address":"web-4.example.org","port":83}',
  'Game_Server/g1': '{"address":"10.0.0.4","port":84,"protocol":"udp"}',
  'batch/b1': '{"address":"10.0.0.5"}',
  'batch/b2': '{"address":"10.0.0.6"}',
  'off/o1': '{"address":"10.0.0.7","port":85,"status":"draining"}',
};

withTools('dig')('the DNS answer is the one that dig prints', async (t) => {
  const [client, peer, port] = (await freePorts(3)) as [number, number, number];
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  for (const [name, value] of Object.entries(stored)) {
    const key = Buffer.from(`/rollcall/services/${name}`).toString('base64');
    const body = JSON.stringify({ key, value: Buffer.from(value).toString('base64') });
    await fetch(`http://127.0.0.1:${client}/v3/kv/put`, { method: 'POST', body });
  }
  await startRollcall(t, ['dns', '--endpoints', `127.0.0.1:${client}`, '--listen', `127.0.0.1:${port}`]);
  const layout = rollcallLayout();
  const catalog = new Catalog([layout]);
  const keyValues = Object.entries(stored).map(([name, value]) =>
    KeyValue.create({ key: Buffer.from(`/rollcall/services/${name}`), value: Buffer.from(value) }),
  );
  catalog.load(layout, keyValues, 1);
  for (const entry of catalog.services()) {
    const { command, lines } = dnsAnswer(entry, { port, domain: 'rollcall.internal' });
    const [dig = '', ...words] = command.split(' ');
    const printed = await eventually(`an answer to ${command}`, async () => {
      const { code, stdout } = await execute(dig, words);
      const answer = stdout.trim().split('\n').filter(Boolean);
      // The responder may still be reading the registry.
      return code === 0 && answer.length === lines.length ? answer : undefined;
    });
    t.deepEqual(printed.map((line) => line.replace(/\s+/g, ' ')).sort(), [...lines].sort(), command);
  }
});
