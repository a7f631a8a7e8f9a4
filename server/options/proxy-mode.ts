// Options of etcd's proxy mode: this node forwards its clients to the cluster instead of joining
// it. server/proxy-mode starts it.

import { defineOptions } from '../../common/config/option.ts';

const section = 'Proxy mode';
/** etcd's flags are numbers of milliseconds. */
const millis = { kind: 'duration', bare: 'ms', section } as const;

export const proxyModeOptions = defineOptions({
  proxy: {
    kind: 'enum',
    values: ['off', 'readonly', 'on'],
    default: 'off',
    section,
    help: 'forward clients to the cluster instead of joining it; readonly: refuse writes',
  },
  'proxy-failure-wait': {
    ...millis,
    default: '5000ms',
    help: 'longest pause before a failed endpoint is tried again (a bare number is milliseconds)',
  },
  'proxy-refresh-interval': {
    ...millis,
    default: '30000ms',
    minMs: 100,
    help: 'how often the proxy asks the members for the endpoints of the cluster',
  },
  'proxy-dial-timeout': {
    ...millis,
    default: '1000ms',
    help: 'how long a call waits for a connection to a member; 0 means two minutes',
  },
  'proxy-write-timeout': {
    ...millis,
    default: '5000ms',
    help: 'how long a member may leave sent data unacknowledged; 0 means one hour',
  },
  'proxy-read-timeout': {
    ...millis,
    default: '0s',
    help: 'time limit for one response of the cluster, except for streams, locks and election campaigns; 0 means no limit',
  },
});
