// `acl status`: the mode, how many records there are, and what the hosts have denied lately.

import { modeTexts } from '../../access/acl/acl-records.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import { printableLine } from '../../common/printable-text.ts';
import { aclKey, aclLists, type Denial, denialRecords } from '../../registry/records/access/acl-records.ts';
import { storeOf } from '../cluster-call.ts';
import { columns } from '../format/columns.ts';
import { timeText } from '../format/wall-time.ts';
import { problemText, readAclState } from '../reads/acl-read.ts';
import type { Session } from '../session.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { checkUsage, listTitle, printOutcome, readTable, shownLists } from './cluster-acls.ts';

const shownDenialsMax = 50;

interface HostDenial extends Denial {
  readonly node: string;
}

export const aclStatus = defineVerb({
  name: 'acl status',
  usage: '',
  summary: 'shows whether ACLs are enforced, which hosts disagree, and the latest denials',
  details: 'A host reports a new kind of denial within seconds, and its count once a minute.',
  options: noOptions,
  async run({ args, session }) {
    checkUsage(session, args);
    // `readTable` fails for a user that may not read the ACLs, while the state would be empty.
    const [table, denials, { problems, reporters }] = await Promise.all([
      readTable(session),
      readDenials(session),
      readAclState(session),
    ]);
    const mode = table.mode ?? 'off';
    const counts = Object.fromEntries(aclLists.map((list) => [list, table.all(list).length]));
    const unreadable = aclLists.flatMap((list) => table.unreadable(list).map((id) => aclKey(list, id)));
    const lines = [
      table.mode === undefined && problems.length > 0 ? 'the cluster has no mode of the ACLs' : modeTexts[mode],
      ...problems.map((it) => `problem: ${printableLine(problemText(it))}`),
      ...new Set(problems.map(({ advice }) => `what to do: ${advice}`)),
      shownLists((list) => counts[list] !== 0)
        .map((list) => `${listTitle(list)}: ${counts[list]}`)
        .join(', '),
      ...unreadable.map((key) => `unreadable, so the tokens that depend on it have no rights: ${printableLine(key)}`),
      denialsText(table, denials),
    ];
    printOutcome(session, lines.join('\n'), {
      mode,
      ...counts,
      unreadable,
      denials,
      hosts: reporters,
      problems: problems.map(problemText),
    });
    return 0;
  },
});

/** The latest first. */
async function readDenials(session: Session): Promise<readonly HostDenial[]> {
  return (await denialRecords.list(storeOf(session)))
    .flatMap(({ name, record }) => record.map((denial) => ({ node: name.replace(/~[^~]*$/, ''), ...denial })))
    .sort((a, b) => b.lastMs - a.lastMs);
}

function denialsText(table: AclTable, denials: readonly HostDenial[]): string {
  if (denials.length === 0) return 'no host has reported a denial';
  const rows = denials
    .slice(0, shownDenialsMax)
    .map(({ count, lastMs, need, node, token, via, wasEnforced }) => [
      timeText(lastMs),
      node,
      wasEnforced ? 'denied' : 'logged',
      String(count),
      token || 'unknown',
      table.get('tokens', token)?.description || '-',
      need,
      via,
    ]);
  const text = columns(['LAST', 'NODE', 'OUTCOME', 'COUNT', 'TOKEN', 'DESCRIPTION', 'LACKS', 'VIA'], rows).trimEnd();
  const more = denials.length - rows.length;
  return `\n${text}${more === 0 ? '' : `\nand ${more} older ones, which -w json lists`}`;
}
