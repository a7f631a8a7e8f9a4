// Takes the traffic rules out of a plan whose split would leave a service without instances. A backup
// may be from the middle of a deploy, and name tags that are gone or hide those that serve now.

import { printableLine } from '../../common/printable-text.ts';
import { rulesPrefix } from '../../registry/model/key-kinds.ts';
import { parseRules } from '../../registry/model/service-rules.ts';
import { splitText } from '../../registry/model/split.ts';
import { emptiedServices } from '../../registry/resolve/split-parts.ts';
import { readDivided } from '../rules/split-guard.ts';
import type { Session } from '../session.ts';
import type { BackupKeys } from './backup-keys.ts';
import type { RestorePlan } from './restore-plan.ts';

export async function dropHidingSplits(session: Session, { puts }: RestorePlan, backup: BackupKeys): Promise<void> {
  const keys = new Set([...puts.keys()].filter((key) => key.startsWith(rulesPrefix())));
  if (keys.size === 0) return;
  for await (const [key, value] of backup.values(keys)) {
    const [service, parsed] = [key.slice(rulesPrefix().length), parseRules(value)];
    const split = ('value' in parsed && parsed.value.split) || [];
    if (split.every(({ percent }) => percent > 0)) continue;
    if (emptiedServices(split, await readDivided(session, service)).length === 0) continue;
    puts.delete(key);
    const cause = `their split (${splitText(split)}) hides every available instance`;
    session.out.complain(printableLine(`Warning: the rules of ${service} are left out, because ${cause}`));
  }
}
