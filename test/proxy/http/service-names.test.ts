import test from 'ava';
import { ServiceNames } from '../../../proxy/http/service-names.ts';

test('names below service.<domain> lead to a service, as in DNS', (t) => {
  const names = new ServiceNames(['rollcall.internal']);
  const cases: [string, { service: string; tag?: string; id?: string; datacenter?: string } | undefined][] = [
    ['web.service.rollcall.internal', { service: 'web' }],
    ['WEB.Service.Rollcall.Internal.', { service: 'web' }],
    ['v2.web.service.rollcall.internal', { service: 'web', tag: 'v2' }],
    ['v1.2.web.service.rollcall.internal', { service: 'web', tag: 'v1.2' }],
    ['web.service.dc1.rollcall.internal', { service: 'web', datacenter: 'dc1' }],
    ['v2.web.service.dc2.dc.rollcall.internal', { service: 'web', tag: 'v2', datacenter: 'dc2' }],
    ['service.service.rollcall.internal', { service: 'service' }],
    ['Web-1.web.instance.rollcall.internal', { service: 'web', id: 'web-1' }],
    ['web.instance.service.rollcall.internal', { service: 'instance', tag: 'web' }],
    ['web.instance.rollcall.internal', undefined],
    ['a.web-1.web.instance.rollcall.internal', undefined],
    ['service.rollcall.internal', undefined],
    ['rollcall.internal', undefined],
    ['.service.rollcall.internal', undefined],
    ['a..web.service.rollcall.internal', undefined],
    ['web.rollcall.internal', undefined],
    ['web.service.rollcall.internal.evil.example', undefined],
    ['web.service.evilrollcall.internal', undefined],
    ['127.0.0.1', undefined],
  ];
  for (const [host, expected] of cases) t.deepEqual(names.destination(host), expected, host);
});
