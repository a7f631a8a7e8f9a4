// A row of the overview in the words of commands. Pure.

import { absenceNote, type Condition, conditionOfRow } from '../../registry/overview/condition.ts';
import type { RowProblem, ServiceRow } from '../../registry/overview/rows.ts';
import type { Trouble } from '../../registry/usage/troubles.ts';
import { timeText } from '../format/wall-time.ts';
import { troubledName, troubleText } from './trouble-text.ts';

export interface ServiceSummary {
  readonly service: string;
  readonly passing: number;
  /** With the instances that disappeared. */
  readonly total: number;
  /** The worst instance, with the reason. Absent if all are answered and well. */
  readonly problem?: string;
}

export interface JudgedService extends ServiceSummary {
  readonly condition: Condition;
  /** `1 draining`: what is out of the answers on purpose; empty if nothing is. */
  readonly note: string;
}

/** `trouble`: what proxies see of one of its instances. */
export function judgedRow(row: ServiceRow, trouble?: Trouble): JudgedService {
  const { answered, name, states, total } = row;
  const problem = [
    row.problem && problemText(row.problem),
    trouble && `${troubledName(trouble)}: ${troubleText(trouble)}`,
    row.flapsSince && `it has failed again and again since ${timeText(row.flapsSince)}`,
    total === 0 && 'it has callers',
  ].filter(Boolean);
  const summary = {
    service: name,
    passing: answered,
    total,
    condition: conditionOfRow(row),
    note: absenceNote(states),
  };
  return problem.length === 0 ? summary : { ...summary, problem: problem.join('; ') };
}

/** A service whose instances all pass, and which is not in doubt. */
export function wellService(service: string, total: number): JudgedService {
  return { service, passing: total, total, condition: 'ok', note: '' };
}

function problemText({ id, since, state, text }: RowProblem): string {
  if (state !== 'gone') return `${id}: ${text || state}`;
  const time = since === undefined ? 'an unknown time' : timeText(since);
  return `${id}: expired at ${time}: ${text || 'expired'}`;
}
