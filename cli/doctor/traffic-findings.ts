// What proxies see and checks do not: instances whose requests fail. Pure.

import type { Trouble } from '../../registry/usage/troubles.ts';
import { troubleAdvice, troubledName, troubleText } from '../reads/trouble-text.ts';
import { type Finding, ok, shortened, warning } from './finding.ts';

export function trafficFindings(troubles: readonly Trouble[]): Finding[] {
  if (troubles.length === 0) return [ok('traffic', 'no proxy reports errors of an instance')];
  return shortened(
    troubles.map((trouble) =>
      warning(
        'traffic',
        `${trouble.service}/${troubledName(trouble)} is ${troubleText(trouble)}`,
        troubleAdvice(trouble),
      ),
    ),
  );
}
