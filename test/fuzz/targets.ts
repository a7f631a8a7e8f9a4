// Every reader of external bytes: from the network, from disks, from files of other programs. A new
// reader needs a new row here.

import { agentTargets } from './agent-targets.ts';
import { apiTargets } from './api-targets.ts';
import { diskTargets } from './disk-targets.ts';
import { fileTargets } from './file-targets.ts';
import { proxyTargets } from './proxy-targets.ts';
import type { FuzzTarget } from './target.ts';
import { textTargets } from './text-targets.ts';
import { wireTargets } from './wire-targets.ts';

export const fuzzTargets: readonly FuzzTarget[] = [
  ...apiTargets,
  ...wireTargets,
  ...diskTargets,
  ...agentTargets,
  ...fileTargets,
  ...proxyTargets,
  ...textTargets,
];
