// The text of /metrics for a client that may not learn the names of some services. Their series are summed up
// under one name instead of being left out, so alerts still fire. Pure.
//
// Worked example: `up{service="db"} 1` and `up{service="mail"} 2` become `up{service="(hidden)"} 3`.

import type { IncomingMessage } from 'node:http';

const hiddenService = '(hidden)';

/** What the client of an operations route may learn. */
export interface Sight {
  /** Equal for clients that see the same. */
  readonly key: string;
  seesService(name: string, datacenter?: string): boolean;
  seesNode(name: string, datacenter?: string): boolean;
}

/** Undefined for a client from whom nothing is hidden. */
export type Audience = (request: Pick<IncomingMessage, 'headers' | 'socket'>) => Sight | undefined;

const namingLabels = /(?<=[{,])(service|tag|id|node)="((?:[^"\\]|\\.)*)"/g;

export function withHiddenServices(text: string, { seesNode, seesService }: Sight): string {
  const lines = new Map<string, number | undefined>();
  for (const line of text.split('\n')) {
    const labels = line.includes('service="') && !line.startsWith('#') ? [...line.matchAll(namingLabels)] : [];
    const [name, node] = ['service', 'node'].map((wanted) =>
      labels.find(([, label]) => label === wanted)?.[2]?.replace(/\\(.)/g, '$1'),
    );
    const place = name && /[{,]datacenter="([^"]*)"/.exec(line)?.[1];
    if (name === undefined || (seesService(name, place) && (node === undefined || seesNode(node, place)))) {
      lines.set(line, undefined);
      continue;
    }
    const end = line.lastIndexOf(' ');
    const series = line
      .slice(0, end)
      .replace(namingLabels, (_, label, value) => `${label}="${value && hiddenService}"`);
    lines.set(series, (lines.get(series) ?? 0) + Number(line.slice(end)));
  }
  return Array.from(lines, ([line, sum]) => (sum === undefined ? line : `${line} ${sum}`)).join('\n');
}
