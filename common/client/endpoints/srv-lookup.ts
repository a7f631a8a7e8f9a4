// Adapter: looks up SRV records at the system's name servers, which are read again for each lookup,
// because they may change.

import { promises as dns } from 'node:dns';
import type { LookupSrv } from './srv-endpoints.ts';

const answerMs = 2_000;
const triesMax = 2;

export const lookupSrv: LookupSrv = (name) => new dns.Resolver({ timeout: answerMs, tries: triesMax }).resolveSrv(name);
