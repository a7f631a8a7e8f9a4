// How a polling client says what it has open at the instances that have left its list. Each request of such a client
// has the whole report, so the agent needs no memory of earlier ones. sdk/service-feed.ts writes the same form. Pure.
//
//     ?open=                     nothing
//     ?open=2,0,/web/web-1       two calls and no idle connection, at the instance with this `reportedKey`
//     ?open=more                 the report lacks some instances

import { reportedKey } from '../records/reports/proxy-reports.ts';
import type { OpenTraffic } from '../records/reports/reader-record.ts';
import type { LoadReports } from './direct-client.ts';

/** The head of a request has 16 KiB. */
const instancesMax = 40;

export function formatOpenCalls(open: readonly OpenTraffic[]): string[] {
  const first = open.toSorted((a, b) => b.requests - a.requests).slice(0, instancesMax);
  const texts = first.map((each) => `${each.requests},${each.connections},${reportedKey(each)}`);
  return [...texts, open.length > instancesMax ? 'more' : ''];
}

/** A text that cannot be read makes the report partial. */
export function parseOpenCalls(texts: readonly string[]): Pick<LoadReports, 'idle' | 'isPartial' | 'open'> {
  const report = { open: new Map<string, number>(), idle: new Map<string, number>(), isPartial: false };
  for (const text of texts.filter((each) => each !== '')) {
    const [calls, connections, ...key] = text.split(',');
    const counts = [calls, connections].map(Number);
    if (!counts.every((count) => Number.isSafeInteger(count) && count >= 0)) report.isPartial = true;
    else for (const [at, map] of [report.open, report.idle].entries()) map.set(key.join(), counts[at]!);
  }
  return report;
}
