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
    help: 'on: run as a proxy that forwards client requests to the cluster, and not as a member; readonly: the same, but refuse writes',
  },
  'proxy-failure-wait': {
    ...millis,
    default: '5000ms',
    help: 'longest pause before the proxy retries a failed endpoint (a bare number is milliseconds)',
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
    help: 'how long a proxied call waits for a connection to a member; 0 means two minutes',
  },
  'proxy-write-timeout': {
    ...millis,
    default: '5000ms',
    help: 'how long the proxy waits for a member to acknowledge sent data before it closes the connection; 0 means one hour',
  },
  'proxy-read-timeout': {
    ...millis,
    default: '0s',
    help: 'timeout for each etcd call that the proxy forwards, except for streams, locks and election campaigns; 0 means no timeout',
  },
});
