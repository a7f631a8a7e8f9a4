// Options that decide which web pages may use a port of the core node, the proxy or the agent
// (common/port/routes/browser-policy.ts).

import { defineOptions } from './option.ts';
import { rowsIn } from './option-rows.ts';

const section = 'Security';
const { items } = rowsIn(section);

export const browserOptions = defineOptions({
  cors: items(
    'ORIGIN,…',
    'origins that may send cross-origin (CORS) requests to this port, such as https://ui.example; * for all',
  ),
  'host-whitelist': items(
    'NAME,…',
    'names to accept in the Host header of plaintext HTTP requests, besides IP addresses and localhost; * for all; default: none on loopback, and all on other addresses',
  ),
});
