// Options of a single core node: its name, its files, where it listens, and its limits. They are
// etcd's "Member" flags, from 3.3 to 3.6.

import { defineOptions } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';

const section = 'Member';
const { text } = rowsIn(section);
const millis = { kind: 'duration', bare: 'ms', section } as const;
const goDuration = { kind: 'duration', fileBare: 'ns', section } as const;

export const memberOptions = defineOptions({
  name: { kind: 'string', default: 'default', section, help: 'human-readable name of this member' },
  'data-dir': { ...text('DIR', 'directory for all data of this member'), defaultText: '<name>.rollcall' },
  'wal-dir': {
    ...text('DIR', 'directory of the write-ahead log; set it to put the log on a separate disk'),
    defaultText: '<data-dir>/member/wal',
  },
  'listen-client-urls': {
    kind: 'url-list',
    default: undefined,
    defaultText: 'http://localhost:2379',
    section,
    help: 'URLs on which to listen for clients (gRPC, JSON, WebSocket); each names an IP address, localhost, or unix:///path',
  },
  'listen-client-http-urls': {
    kind: 'url-list',
    default: '',
    section,
    help: 'additional URLs on which to listen for clients; unlike in etcd, these URLs serve gRPC as well as HTTP',
  },
  'listen-peer-urls': {
    kind: 'url-list',
    default: undefined,
    defaultText: 'http://localhost:2380',
    section,
    help: 'URLs on which to listen for the other members; each names an IP address, localhost, or unix:///path',
  },
  'heartbeat-interval': {
    ...millis,
    default: '100ms',
    minMs: 1,
    help: 'time between heartbeats of the leader (a bare number is milliseconds)',
  },
  'election-timeout': {
    ...millis,
    default: '1000ms',
    minMs: 1,
    help: 'time without a heartbeat after which followers elect another leader; from five heartbeat intervals to 50s (a bare number is milliseconds)',
  },
  'quota-backend-bytes': {
    kind: 'size',
    default: '0',
    min: Number.MIN_SAFE_INTEGER,
    section,
    help: 'storage quota; above it, the cluster accepts only the writes of service discovery; 0 means 2GiB, and a negative number means no quota',
  },
  'max-txn-ops': { kind: 'integer', default: 128, min: 1, section, help: 'limit of operations in one transaction' },
  'max-request-bytes': {
    kind: 'size',
    default: '1536KiB',
    min: 1,
    section,
    help: 'size limit of a request; more than 30MiB counts as 30MiB',
  },
  'max-concurrent-streams': {
    kind: 'integer',
    default: 0,
    defaultText: '32768',
    min: 0,
    section,
    help: 'limit of calls in progress on one connection, at most 32768',
  },
  'max-client-connections': {
    kind: 'integer',
    // Two of three members must have room for two connections of each of 10,000 hosts.
    default: 30_000,
    min: 2,
    section,
    help: 'limit of connections to each client port, capped at three quarters of the file descriptor limit; one client address may use half of the connections',
  },
  'listen-metrics-urls': {
    kind: 'url-list',
    default: '',
    section,
    help: 'additional addresses for /metrics and /health, which the client URLs serve too',
  },
  metrics: {
    kind: 'enum',
    values: ['basic', 'extensive'],
    default: 'extensive',
    section,
    help: 'level of detail of /metrics; extensive adds a histogram of the duration of gRPC calls',
  },
  'watch-progress-notify-interval': {
    ...goDuration,
    default: '10m',
    minMs: 100,
    aliases: ['experimental-watch-progress-notify-interval'],
    help: 'how often an idle watch gets a progress notification with the current revision, if the watch requested notifications',
  },
});
