// Declares tests that need a Prometheus with `consul_sd_configs`. Debian's is built without them.

import { readFileSync } from 'node:fs';
import { missingTools, pathOf, testUnless } from './tools.ts';

function prometheusProblem(): string | undefined {
  const missing = missingTools('prometheus');
  if (missing !== undefined) return missing;
  return readFileSync(pathOf('prometheus')!).includes('discovery/consul')
    ? undefined
    : 'this prometheus has no consul_sd_configs';
}

export const withConsulPrometheus = testUnless(prometheusProblem());
