// Decides what of settings, findings and logs may go into a bug report. Each is an allow-list, because free
// text can quote a check's output or a line of a file. Pure.

import { constants } from 'node:os';
import { maskBrokenUrls } from '../../common/runtime/mask-urls.ts';
import type { Finding } from '../doctor/finding.ts';

const leftOut = '(left out)';

/** The last word of the settings that are addresses, names, directories, durations and limits. */
const plainSettings: ReadonlySet<string> = new Set([
  ...'ENDPOINTS URLS ADDR ADDRESS LISTEN ADVERTISE RANGE NODE NAME ZONE DATACENTER DOMAIN DIR'.split(' '),
  ...'TIMEOUT INTERVAL TTL BYTES RETENTION LEVEL FORMAT FOLLOW INIT AGENT DNS PROXY'.split(' '),
]);

/** Their findings are made of addresses, times and numbers. */
const plainSubjects: ReadonlySet<string> = new Set(
  'endpoints,cluster id,quorum,alarms,clocks,certificates,CA,backups,releases,etcd,history,keeper,resolver'.split(','),
);

export function shareableSettings(variables: Readonly<Record<string, string | undefined>>): Record<string, string> {
  const ours = Object.entries(variables).filter(([name]) => /^(?:ROLLCALL|ETCD|ETCDCTL)_[A-Z0-9_]+$/.test(name));
  return Object.fromEntries(
    ours.map(([name, value = '']) => [
      name,
      plainSettings.has(name.split('_').at(-1)!) ? maskBrokenUrls(value) : leftOut,
    ]),
  );
}

export function shareableFinding(finding: Finding): Finding {
  return plainSubjects.has(finding.subject) ? finding : { ...finding, text: leftOut, advice: leftOut };
}

/** Time, level, the words before the first detail, and the codes of system errors. Other lines are dropped. */
export function shareableLog(text: string): string {
  const lines = text.split('\n').flatMap((line) => {
    const json = /^\{"level":"(\w+)","ts":"([^"]+)","msg":"/.exec(line);
    const plain = json === null ? line : `${json[2]} ${json[1]!.toUpperCase()} ${line.slice(json[0].length)}`;
    const [, start, words] =
      /^([\dTZ:.-]{24} [A-Z]{4,5}) {1,2}((?:[A-Za-z'-]+(?:[,;]? |$|(?=[:"])))*)/.exec(plain) ?? [];
    const codes = line.match(/\bE[A-Z]{2,15}\b/g)?.filter((code) => code in constants.errno) ?? [];
    return start === undefined ? [] : `${[start, words!.trim(), ...codes].join(' ')}\n`;
  });
  return lines.join('');
}
