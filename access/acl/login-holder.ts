// Whose share of a host's logins a token uses: that of its method, of what the binding rules have
// given it, and of the subject of its JWT. Pure.

import type { Holder } from '../../common/runtime/fair-share.ts';
import { hiddenName, shownName } from '../../common/runtime/holder-names.ts';
import type { Token } from './acl-records.ts';

export function loginHolder({ login, nodeIdentities, policies, roles, serviceIdentities }: Token): Holder {
  return [
    shownName('method', login?.methodName),
    shownName('service', serviceIdentities[0]?.name) ||
      shownName('node', nodeIdentities[0]?.name) ||
      hiddenName('rights', [...roles, ...policies].join()),
    login?.subject ?? '',
  ];
}
