// Where hosts do not enforce what the cluster says, or the cluster has lost what it said. Pure.

import { aclRecords } from '../../registry/records/access/acl-records.ts';
import { type AclReport, aclModes } from '../../registry/records/nodes/acl-report.ts';
import { modeTexts } from './acl-records.ts';
import type { AclTable } from './acl-table.ts';

export const lostAdvice =
  `restore them with "rollcall snapshot restore FILE --online --prefix ${aclRecords.prefix}", ` +
  'or run "rollcall acl enable" or "rollcall acl disable"';

export interface AclReporter extends AclReport {
  /** That of a node, or `dns on host-a`. */
  readonly name: string;
}

export interface AclProblem {
  /** A list of the names follows it, if there are any. */
  readonly text: string;
  readonly names: readonly string[];
  readonly advice: string;
  /** It may only be a change that has not reached everybody yet. */
  readonly mayPass: boolean;
}

export function aclProblems(table: AclTable, reporters: readonly AclReporter[]): readonly AclProblem[] {
  const mode = table.mode ?? 'off';
  const problems: AclProblem[] = [];
  const add = (isMeant: (it: AclReporter) => boolean, text: string, advice: string, mayPass = false): void => {
    const names = [...new Set(reporters.filter(isMeant).map(({ name }) => name))];
    if (names.length > 0) problems.push({ text, names, advice, mayPass });
  };
  const keeps = ({ trouble }: AclReporter): boolean => trouble === 'lost';
  const isLost = table.mode === undefined && ((table.lastMode ?? 'off') !== 'off' || reporters.some(keeps));
  // A user from before ACLs may have been limited to some services, which is harmless while they are off.
  const isBlind = (it: AclReporter): boolean =>
    it.trouble === 'denied' && (isLost || mode !== 'off' || it.mode !== 'off');
  if (isLost) {
    problems.push({ text: 'the cluster has lost its ACLs', names: [], advice: lostAdvice, mayPass: false });
    add(keeps, 'these keep the last ones that they knew', lostAdvice);
    add((it) => it.mode === 'off', 'these enforce none, and allow every request', lostAdvice);
  }
  add(
    isBlind,
    'these get no changes of the ACLs, because their users may not read them',
    'run "rollcall auth setup" for them again',
  );
  for (const theirs of isLost ? [] : aclModes) {
    const differs = (it: AclReporter): boolean => it.mode === theirs && (theirs !== mode || keeps(it));
    const text = `in the cluster, ${modeTexts[mode]}, but on these, ${theirs === mode ? 'older ones are in force' : modeTexts[theirs]}`;
    add(differs, text, 'look for "ACLs" in their logs', true);
  }
  return problems;
}
