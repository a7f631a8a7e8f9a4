// Keeps the bootstrap names in sync with the cluster's member list.

import { MemberFollower } from '../common/client/member-follower.ts';
import { type MemberNews, memberListText } from '../common/client/member-news.ts';
import type { Logger } from '../common/log.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { BootstrapNames } from './bootstrap.ts';

const periodMs = 30_000;
/** While the keeper announces the same list. */
const announcedPeriodMs = 300_000;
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
  readonly news?: MemberNews | undefined;
}

export function memberFeed({ service, bootstrap, clock, log, news }: MemberFeedOptions): MemberFollower {
  let problem = '';
  const follower = new MemberFollower({
    service,
    clock,
    linearizable: false,
    onList({ members }) {
      bootstrap.setMembers(members);
      problem = '';
      if (members.some(({ clientUrls }) => clientUrls.length === 0)) return retryMs;
      return news?.text === memberListText(members) ? announcedPeriodMs : periodMs;
    },
    onFailure(error) {
      if (messageOf(error) !== problem) log.warn('cannot read the member list', { error: messageOf(error) });
      problem = messageOf(error);
      return retryMs;
    },
  });
  news?.onChange(() => follower.readIn(periodMs));
  return follower;
}
