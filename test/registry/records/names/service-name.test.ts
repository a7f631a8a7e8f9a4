import test from 'ava';
import { formatServiceName, parseServiceName } from '../../../../registry/records/names/service-name.ts';
import fc from '../../../harness/fast-check.ts';

const parse = (text: string) => parseServiceName(text, ['rollcall.internal', 'corp', 'sd.corp']);

test('a name is read in its short form and in its forms of DNS', (t) => {
  const cases = {
    web: { service: 'web' },
    'v1.2.Web': { service: 'Web', tag: 'v1.2' },
    'v2.web.admin.port:90': { service: 'web', tag: 'v2', portName: 'admin', portNumber: 90 },
    'x.port': { service: 'port', tag: 'x' },
    'thanos.query': { service: 'query', tag: 'thanos' },
    'service.web': { service: 'web', tag: 'service' },
    'web.service': { service: 'web' },
    'web.service.admin.port': { service: 'web', portName: 'admin' },
    'a.web.instance': { service: 'web', id: 'a' },
    'WEB.Service.Rollcall.Internal.': { service: 'web' },
    'web.service.rollcall.internal.:9001': { service: 'web', portNumber: 9001 },
    'web.service.sd.corp': { service: 'web' },
    'v1.2.web.service.corp': { service: 'web', tag: 'v1.2' },
    'web.service.dc1.corp': { service: 'web', datacenter: 'dc1' },
    'v2.web.service.dc2.dc.corp': { service: 'web', tag: 'v2', datacenter: 'dc2' },
    'service.service.corp': { service: 'service' },
    'Web-1.web.instance.corp': { service: 'web', id: 'web-1' },
    'web.instance.service.corp': { service: 'instance', tag: 'web' },
    'a.b.query.corp': { service: 'a.b', isQuery: true },
  };
  for (const [text, expected] of Object.entries(cases)) t.deepEqual(parse(text), expected, text);
});

test('a name that cannot be meant is refused with the cause', (t) => {
  const cases = {
    '1 to 253 characters': ['', 'x'.repeat(254)],
    'it is a URL': ['http://web', 'xds:///web'],
    'parts is empty': ['.', '.service.corp', 'a..web', '.web'],
    'from 1 to 65535': ['web:0', 'web:65536', 'web:http', 'web:'],
    'only DNS knows': ['_web._tcp.service.corp', '_web._tcp', '_http._tcp.web.service.corp'],
    'NAME.service.rollcall.internal': [
      ...['web.corp', 'service.corp', 'web.instance.corp', 'a.web-1.web.instance.corp', 'host-a.node.corp'],
      ...['web.service.consul', 'web.service.dc2', 'web.service.corp.example', 'web.service.evilcorp'],
    ],
  };
  for (const [cause, texts] of Object.entries(cases))
    for (const text of texts) t.regex(`${parse(text)}`, RegExp(cause), text);
});

test('a formatted name is read as the same name, also if its parts are words of the syntax', async (t) => {
  const label = fc.constantFrom('web', 'v2', 'service', 'instance', 'query', 'virtual', 'port', 'dc');
  const names = fc.record(
    { service: label, tag: label, portName: label, portNumber: fc.constantFrom(1, 65_535) },
    { requiredKeys: ['service'], noNullPrototype: true },
  );
  await fc.assert(
    fc.property(names, (name) => void t.deepEqual(parse(formatServiceName(name)), name)),
    { numRuns: 1_000 },
  );
});
