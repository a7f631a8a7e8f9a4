// Options that decide which web pages may use a port of the core node, the proxy or the agent
// (common/port/routes/browser-policy.ts).

import { defineOptions } from './option.ts';
import { rowsIn } from './option-rows.ts';

const section = 'Security';
const { items } = rowsIn(section);

export const browserOptions = defineOptions({
  cors: items('ORIGIN,…', 'origins whose web pages may use this port (https://ui.example); * for all'),
  'host-whitelist': items(
    'NAME,…',
    'host names to accept in plaintext HTTP requests, besides IP addresses and localhost; * for all; default: any name, except on loopback',
  ),
});
