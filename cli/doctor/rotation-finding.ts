// Whether the machines of a cluster that makes its own certificates use its newest CA. Pure.

import type { RotationReport } from '../../access/identity/rotation-report.ts';
import { firstNames } from '../../common/printable-text.ts';
import type { Authority } from '../../registry/records/access/join-records.ts';
import { type Finding, ok, warning } from './finding.ts';

const namedMax = 10;

/** `registered`: the hosts that run. One that is off gets the new CA when it returns. */
export function rotationFinding(
  { trusted }: Authority,
  { behind, lenient }: RotationReport,
  registered: ReadonlySet<string>,
): Finding {
  const late = [...new Set([...lenient, ...behind.filter((name) => registered.has(name))])];
  const names = firstNames(late, namedMax);
  const advice =
    'if that lasts, read the logs of the machines that lack the new CA, and start the core nodes that are down';
  if (trusted > 1)
    return warning(
      'CA',
      `it is being replaced, and the old one is still accepted${names && `; not yet: ${names}`}`,
      advice,
    );
  if (late.length > 0) return warning('CA', `these machines still use a CA that was replaced: ${names}`, advice);
  return ok('CA', 'all machines that run use the newest one');
}
