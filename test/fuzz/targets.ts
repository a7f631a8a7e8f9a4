// Every reader of external bytes: from the network, from disks, from files of other programs. A new
// reader needs a new row here.

import { apiTargets } from './api-targets.ts';
import { diskTargets } from './disk-targets.ts';
import { proxyTargets } from './proxy-targets.ts';
import type { FuzzTarget } from './target.ts';
import { wireTargets } from './wire-targets.ts';

export const fuzzTargets: readonly FuzzTarget[] = [...apiTargets, ...wireTargets, ...proxyTargets, ...diskTargets];
