// Keeps the bootstrap names in sync with the cluster's member list.

import { MemberFollower } from '../common/client/endpoints/member-follower.ts';
import { type MemberNews, memberListText } from '../common/client/endpoints/member-news.ts';
import type { TaskEnvironment } from '../common/runtime/tasks/task.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { BootstrapNames } from './zone/bootstrap.ts';

const periodMs = 30_000;
/** While the keeper announces the same list. */
const announcedPeriodMs = 300_000;
/**
 * Used after a failure, and while a member has not published its client URLs, because clients look
 * for a new cluster at once.
 */
const retryMs = 2_000;

export interface MemberFeedOptions extends TaskEnvironment {
  readonly service: Service;
  readonly bootstrap: BootstrapNames;
  readonly news?: MemberNews | undefined;
}

export function memberFeed({ bootstrap, news, ...options }: MemberFeedOptions): MemberFollower {
  const follower = new MemberFollower({
    ...options,
    retry: { minMs: retryMs, maxMs: retryMs },
    linearizable: false,
    onList({ members }) {
      bootstrap.setMembers(members);
      if (members.some(({ clientUrls }) => clientUrls.length === 0)) return retryMs;
      return news?.text === memberListText(members) ? announcedPeriodMs : periodMs;
    },
  });
  news?.onChange(() => follower.readIn(periodMs));
  return follower;
}
