// Texts that all roles read: what other processes store below /rollcall/, values of settings,
// headers, and the lines of client commands.

import { argify } from '../../cli/etcd/argify.ts';
import { parseCompare } from '../../cli/etcd/txn-compare.ts';
import { ExitError } from '../../cli/exit-error.ts';
import { parseMoment } from '../../cli/format/wall-time.ts';
import { parseEndpoint } from '../../common/client/endpoints/endpoint-address.ts';
import { parseHostPort } from '../../common/config/host-port.ts';
import { parseUnixUrl } from '../../common/config/unix-url.ts';
import { parseNetwork } from '../../common/host/network.ts';
import { readTokenLines } from '../../common/port/serve/access-tokens.ts';
import { V2Error } from '../../common/port/v2-api/keys/v2-error.ts';
import { readParameters } from '../../common/port/v2-api/keys/v2-keys-routes.ts';
import { maskUrls } from '../../common/runtime/mask-urls.ts';
import { StartError, UsageError } from '../../common/runtime/role.ts';
import { parseDuration, parseSize } from '../../common/runtime/units.ts';
import { readRevocationList } from '../../common/x509/revocation-list.ts';
import { parseRoutesFile } from '../../proxy/routes/parse-routes.ts';
import { parseEntry } from '../../registry/follow/copy-format.ts';
import { noteRecords } from '../../registry/records/journal/change-note.ts';
import { journalRecords } from '../../registry/records/journal/journal-batch.ts';
import { holdRecords } from '../../registry/records/leases/held-record.ts';
import { leaseRecords } from '../../registry/records/leases/lease-record.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import { readerRecords } from '../../registry/records/reports/reader-record.ts';
import { decodeMembers } from '../../server/bootstrap/remote-cluster.ts';
import { parseUrlsMap } from '../../server/bootstrap/urls-map.ts';
import { type FuzzTarget, jsonTarget, target, textTarget } from './target.ts';

const instance = { address: '10.0.0.1', port: 80, tags: ['a'], checks: [{ id: 'c', status: 'passing' }] };
const records = [
  { through: 3, entries: [{ at: 1, event: 'registered', service: 'web', name: 'web-1', after: 'passing', instance }] },
  { by: 'ann', why: 'because' },
  { value: JSON.stringify(instance), since: 1, until: 2, lease: '7' },
  { node: 'host-a', name: 'agent', ttl: 15, revision: 3, role: 'dns' },
];

function readRecord(record: unknown): void {
  const value = Buffer.from(JSON.stringify(record));
  for (const parse of [
    journalRecords.parse,
    noteRecords.parse,
    holdRecords.parse,
    leaseRecords.parse,
    readerRecords.parse,
  ])
    parse(value);
}

function readValue(text: string): void {
  for (const parse of [parseDuration, parseSize, parseHostPort, parseUnixUrl, parseNetwork, maskUrls, dnsLabel])
    parse(text);
  parseMoment(text, 0);
}

export const textTargets: readonly FuzzTarget[] = [
  jsonTarget('records of keeper and journal', records, readRecord),
  textTarget(
    'saved copy',
    [
      `{"key":"/rollcall/services/web/w","created":1,"modified":2,"service":"web","slot":"w"}\t${JSON.stringify(instance)}`,
    ],
    parseEntry,
    SyntaxError,
  ),
  textTarget(
    'values of settings',
    [
      '1h30.5m',
      '64MiB',
      '[::1]:80',
      'unix:///a',
      '10.0.0.0/8',
      'http://a:b@c/d?e=f',
      '2026-01-02T03:04:05Z',
      '-Wéb_1-',
    ],
    readValue,
  ),
  textTarget('endpoints', ['https://[::1]:2379', 'a.example:1'], (text) => parseEndpoint(text), UsageError),
  textTarget(
    'peer URLs',
    ['a=http://10.0.0.1:2380,b=https://b:1'],
    (text) => parseUrlsMap(text, 'x'),
    UsageError,
    StartError,
  ),
  textTarget(
    'member lists',
    ['[{"id":18446744073709551615,"peerURLs":["http://a:1"],"name":"a"}]'],
    decodeMembers,
    Error,
    SyntaxError,
  ),
  textTarget('tokens', [`read a-token-that-reads # a\nwrite sha256:${'0'.repeat(64)} b`], readTokenLines, Error),
  textTarget('routes', ['127.0.0.1:80=web?tag=a # b\n5432=db\n'], (text) => parseRoutesFile(text)),
  textTarget(
    'v2 parameters',
    ['wait=true&waitIndex=3&recursive=true&value=a%20b'],
    (text) => readParameters(text, text),
    V2Error,
  ),
  target('revocation lists', () => [], readRevocationList, Error),
  textTarget('command lines', ['put "a\\u00e9\\n" \'b c\''], argify, ExitError),
  textTarget('comparisons', ['mod("a") > "1"'], parseCompare, ExitError),
];
