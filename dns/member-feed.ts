// Keeps the bootstrap names in sync with the cluster's member list.

import type { Service } from '../common/api/generated/service.ts';
import { MemberFollower } from '../common/client/member-follower.ts';
import type { Logger } from '../common/log.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { BootstrapNames } from './bootstrap.ts';

const periodMs = 30_000;
/**
 * Used after a failure, and while a member has not published its client URLs, because clients look
 * for a new cluster at once.
 */
const retryMs = 2_000;

export interface MemberFeedOptions {
  readonly service: Service;
  readonly bootstrap: BootstrapNames;
  readonly clock: Clock;
  readonly log: Logger;
}

export function memberFeed({ service, bootstrap, clock, log }: MemberFeedOptions): MemberFollower {
  let problem = '';
  return new MemberFollower({
    service,
    clock,
    linearizable: false,
    onList({ members }) {
      bootstrap.setMembers(members);
      problem = '';
      return members.some(({ clientUrls }) => clientUrls.length === 0) ? retryMs : periodMs;
    },
    onFailure(error) {
      if (messageOf(error) !== problem) log.warn('cannot read the member list', { error: messageOf(error) });
      problem = messageOf(error);
      return retryMs;
    },
  });
}
