import test from 'ava';
import { candidatePorts, reachability } from '../../../agent/exec/choose-port.ts';
import { debuggerPorts } from '../../../agent/exec/listening-sockets.ts';
import { parseSocketTable } from '../../../common/linux/sockets.ts';

const anyPortRange = [32_768, 60_999] as const;

/** `0.0.0.0:80`; a `!` after it means a debugger. */
function choice(places: string, wanted?: number): string | undefined {
  const sockets = places.split(' ').map((place) => {
    const [, address = '', port, mark] = /^(.*):(\d+)(!?)$/.exec(place) ?? [];
    return { address, port: Number(port), isDebugger: mark === '!' };
  });
  const found = candidatePorts(sockets, { wanted, anyPortRange });
  return found.map(({ port, addresses }) => `${port} ${addresses.join(' ')}`).join(' or ') || undefined;
}

test('the ports that clients can reach count, not debuggers and channels between processes', (t) => {
  t.is(choice('0.0.0.0:8080'), '8080 0.0.0.0');
  t.is(choice('127.0.0.1:9229! :::3000'), '3000 ::');
  t.is(choice('127.0.0.1:9229!'), undefined);
  t.is(choice('127.0.0.1:41233'), undefined, 'a random port on loopback');
  t.is(choice(':::41233'), '41233 ::', 'a random port for everybody');
  t.is(choice(':::41233 127.0.0.1:5173'), '5173 127.0.0.1 or 41233 ::');
  t.is(choice(':::5173 127.0.0.1:41233'), '5173 ::');
  t.is(choice('127.0.0.1:3000 0.0.0.0:9090'), '9090 0.0.0.0');
  t.is(choice('0.0.0.0:9090 0.0.0.0:3000 :::3000'), '3000 0.0.0.0 :: or 9090 0.0.0.0');
  t.is(choice('0.0.0.0:3000 0.0.0.0:9090', 9090), '9090 0.0.0.0', 'PORT says which');
  t.is(choice('127.0.0.1:41233', 41_233), '41233 127.0.0.1');
  t.is(choice('0.0.0.0:2112 :::41233'), '2112 0.0.0.0 or 41233 ::');
});

test('the registered address is one at which the process listens', (t) => {
  const at = (addresses: string, host?: string) => {
    const { address, problem } = reachability({ port: 80, addresses: addresses.split(' ') }, host);
    return problem ?? address;
  };
  t.is(at('0.0.0.0', '10.0.0.5'), '');
  t.is(at('::', '10.0.0.5'), '');
  t.is(at('10.0.0.5', '10.0.0.5'), '');
  t.is(at('192.168.1.5', '10.0.0.5'), '192.168.1.5');
  t.is(at('::1', '127.0.0.1'), '::1', 'a cluster on this host');
  t.is(
    at('127.0.0.1 ::1', '10.0.0.5'),
    'it listens on 127.0.0.1:80 and [::1]:80 only, and clients connect to 10.0.0.5',
  );
  t.is(at('0.0.0.0', '2001:db8::5'), 'it listens on 0.0.0.0:80 only, and clients connect to 2001:db8::5');
});

test('the tables of the kernel are read', (t) => {
  const tcp = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 31337 1 0 100 0 0 10 0
   1: 0200A8C0:0016 0300A8C0:C350 01 00000000:00000000 00:00000000 00000000     0        0 31338 1 0 20 4 30 10 -1
`;
  t.like(parseSocketTable(tcp, 10), [{ inode: 31337, local: { address: '127.0.0.1', port: 8080 } }]);
  t.like(parseSocketTable(tcp)[1], { state: 1, peer: { address: '192.168.0.3', port: 50_000 } });
  const row = (address: string) =>
    `\n 0: ${address}:0050 00000000000000000000000000000000:0000 0A 0:0 00:0 0 0 0 7 1 0 100 0 0 10 0`;
  const address = (hex: string) => parseSocketTable(row(hex))[0]?.local.address;
  t.is(address('00000000000000000000000000000000'), '::');
  t.is(address('00000000000000000000000001000000'), '::1');
  t.is(address('B80D0120000000000000000005000000'), '2001:db8::5');
  t.is(address('0000000000000000FFFF00000500000A'), '10.0.0.5');
  t.deepEqual(parseSocketTable('nonsense\n\n a b'), []);
});

test('the ports of debuggers are found in command lines and options', (t) => {
  const cases: Readonly<Record<string, readonly number[]>> = {
    'node --inspect server.js': [9229],
    'node --inspect=0.0.0.0:9300 server.js': [9300],
    'NODE_OPTIONS=--inspect-brk=9301': [9301],
    'java -agentlib:jdwp=transport=dt_socket,server=y,address=*:5006 -jar x.jar': [5006],
    'python3 -m debugpy --listen 0.0.0.0:5679 app.py': [5679],
    'node server.js --inspector-gadget': [],
  };
  for (const [text, ports] of Object.entries(cases)) t.deepEqual([...debuggerPorts([text])], [...ports], text);
});
