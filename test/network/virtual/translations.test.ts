import test from 'ava';
import { parseRange } from '../../../network/virtual/range.ts';
import { endsOf } from '../../../network/virtual/translations.ts';

const setup = { range: parseRange('198.18.0.0/16'), port: 986 };
const proxy = '198.18.255.255:986';

function sockets(...lines) {
  const placeOf = (text) => ({ address: text.split(':')[0], port: Number(text.split(':')[1]) });
  return lines.map((line) => line.split(' ').map(placeOf)).map(([local, peer]) => ({ local, peer }));
}

test('a connection is remembered if exactly one client fits a socket of the proxy', (t) => {
  const own = sockets(
    ...['198.18.7.9:40001', '198.18.7.9:40002', '172.17.0.2:40001'].map((peer) => `${proxy} ${peer}`),
    '127.0.0.1:40001 198.18.7.9:5432',
    '127.0.0.1:40002 198.18.7.9:80',
    '127.0.0.1:40002 198.18.7.9:81',
    '127.0.0.1:40003 198.18.7.9:80',
  );
  const others = sockets('172.17.0.2:40001 198.18.0.5:80', '172.17.0.3:40001 198.18.0.5:80');
  t.deepEqual(
    endsOf(setup, own, others).map((ends) => Object.values(ends).map(({ address, port }) => `${address}:${port}`)),
    [
      ['198.18.7.9:40001', '127.0.0.1:40001', '198.18.7.9:5432'],
      ['172.17.0.2:40001', '172.17.0.2:40001', '198.18.0.5:80'],
    ],
  );
});
