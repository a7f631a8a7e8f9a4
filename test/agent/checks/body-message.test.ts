import test from 'ava';
import { bodyMessage } from '../../../agent/checks/body-message.ts';
import { SteadyWording } from '../../../agent/checks/http-probe.ts';
import { probeResult } from '../../../agent/checks/probe.ts';

const message = (body: string | object, contentType = ''): string =>
  bodyMessage({
    statusLine: '503 Service Unavailable',
    contentType,
    body: typeof body === 'string' ? body : JSON.stringify(body),
  });

test('the message is the first line of plain text that says more than the status line', (t) => {
  t.is(message('\r\n  no database \r\nat line 5'), 'no database');
  t.is(message('no database', 'text/plain; charset=utf-8'), 'no database');
  for (const repeated of ['Service Unavailable\n', '503 service unavailable', '', ' \n']) t.is(message(repeated), '');
  t.is(message('x'.repeat(300)), `${'x'.repeat(119)}…`);
});

test('a summary has no password, because everybody who reads the registry sees it', (t) => {
  const { summary } = probeResult('critical', 'cannot reach postgres://web:s3cret@db:5432/shop');
  t.is(summary, 'cannot reach postgres://***@db:5432/shop');
});

test('Kubernetes lists what works first', (t) => {
  t.is(
    message('[+]ping ok\n[+]log ok\n[-]etcd failed: reason withheld\nhealthz check failed'),
    '[-]etcd failed: reason withheld',
  );
});

test('markup, binary data and other types have no message', (t) => {
  for (const [body, type] of [
    ['<html><h1>down</h1>', 'text/html'],
    ['<html><h1>down</h1>', ''],
    ['a\u0000b', ''],
    ['\ufffd\ufffd', ''],
    ['alert(1)', 'text/javascript'],
    ['[1, 2]', 'application/json'],
    ['{"message": "cut', 'application/json'],
  ]) {
    t.is(message(body!, type), '', body);
  }
});

test('JSON has its message in one of the usual fields', (t) => {
  t.is(message({ status: 503, error: 'Service Unavailable', message: 'no database' }), 'no database');
  t.is(message({ title: 'Unhealthy', detail: 'no database' }), 'no database');
  t.is(message({ error: { code: 14, message: 'no database' } }), 'no database');
  t.is(message({ errors: [{ detail: 'no database' }] }), 'no database');
  t.is(message({ status: 'DOWN' }), '');
  t.is(message({ message: 5, toString: 'x' }), '');
});

test('a list of parts says which one fails', (t) => {
  const up = { status: 'UP' };
  const spring = { db: { status: 'DOWN', details: { error: 'refused' } }, disk: up };
  t.is(message({ status: 'DOWN', components: { ping: up, ...spring } }), 'db: refused');
  t.is(
    message({
      status: 'DOWN',
      checks: [
        { name: 'ping', ...up },
        { name: 'db', status: 'DOWN' },
      ],
    }),
    'db: DOWN',
  );
  t.is(
    message({ status: 'Unhealthy', entries: { db: { status: 'Unhealthy', description: 'refused' } } }),
    'db: refused',
  );
  t.is(message({ status: 'error', error: { redis: { status: 'down', message: 'refused' } } }), 'redis: refused');
  t.is(message({ status: 'fail', checks: { 'db:time': [{ status: 'fail', output: 'refused' }] } }), 'db:time: refused');
  for (const odd of [null, 5, 'x', [], [null], { a: null }, { a: 5 }])
    t.is(message({ components: odd, checks: odd }), '');
});

test('wording: what differs from one message to the next is left out, once and for all', (t) => {
  const wording = new SteadyWording();
  const at = (time: string, request: string): string => wording.next(`${time} request ${request}: no database`);
  t.is(at('12:00:01', 'a1'), '12:00:01 request a1: no database');
  t.is(at('12:00:02', 'b2'), '12:00:… request …: no database');
  t.is(at('12:00:02', 'c3'), '12:00:… request …: no database');
  t.is(wording.next('no queue'), 'no queue');
  t.is(wording.next('no disk'), 'no disk');
});

test('wording: messages that always say something else are given up', (t) => {
  const wording = new SteadyWording();
  const texts = ['one', 'two', 'three', 'four', 'five', 'six', 'six'].map((text) => wording.next(text));
  t.deepEqual(texts, ['one', 'two', 'three', 'four', '', '', '']);
  wording.reset();
  t.is(wording.next('seven'), 'seven');
});
