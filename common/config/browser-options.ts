// Options that decide which web pages may use a port of the core node, the proxy or the agent
// (common/port/routes/browser-policy.ts).

import { defineOptions } from './option.ts';

const section = 'Security';

export const browserOptions = defineOptions({
  cors: {
    kind: 'list',
    default: '',
    placeholder: 'ORIGIN,…',
    section,
    help: 'origins whose web pages may use this port (https://ui.example); * for all',
  },
  'host-whitelist': {
    kind: 'list',
    default: '',
    placeholder: 'NAME,…',
    section,
    help: 'host names to accept in plaintext HTTP requests, besides IP addresses and localhost; * for all; default: any name, except on loopback',
  },
});
