// What the archive of `debug` keeps of a failed start.

import test from 'ava';
import { shareableLog } from '../../cli/debug/shareable.ts';

test('a failed start keeps its cause, also after a path or an address, and none of its details', (t) => {
  const lines = {
    'rollcall host: /etc/marker.yaml:2: is not valid YAML: a quote is missing': 'rollcall host: (is not valid) (YAML)',
    'rollcall host: --http-addr 10.1.2.3:8500: the address is in use by another process':
      'rollcall host: --http-addr (is in use)',
    'rollcall host: cannot join: the name "marker" is taken by a host that is registered':
      'rollcall host: cannot join (is taken)',
    'rollcall server: /srv/marker is in use by another process': 'rollcall server: (is in use)',
  };
  for (const [line, kept] of Object.entries(lines)) t.is(shareableLog(line), `${kept}\n`);
});
