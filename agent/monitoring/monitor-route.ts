// Consul's /v1/agent/monitor: streams the log of this process in Consul's format. A reader that is too slow
// loses lines and is told how many, so it never delays the host.

import type { ServerResponse } from 'node:http';
import { toRead } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import type { LogLevel } from '../../common/log.ts';
import { fieldsText, type LogFeed, type LogLine, lineJson } from '../../common/log-feed.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { printableLine } from '../../common/printable-text.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { Refusal } from '../refusal.ts';
import { first } from '../requests/read-query.ts';
import { clientOf } from '../requests/request-holder.ts';

const readersMax = 16;
const unsentBytesMax = 256 * 1024;
const levels: ReadonlyMap<string, LogLevel> = new Map([
  ['trace', 'debug'],
  ['debug', 'debug'],
  ['info', 'info'],
  ['warn', 'warn'],
  ['err', 'error'],
  ['error', 'error'],
]);

/** The caller closes the result, which ends the streams. */
export function addMonitorRoute(router: Routes, feed: LogFeed, node: string, limitList?: LimitList): { close(): void } {
  const share = new FairShare({ name: 'log readers', max: readersMax });
  limitList?.add(share);
  const readers = new Set<ServerResponse>();
  router.get(
    '/v1/agent/monitor',
    reads(() => [toRead('agent', node)]),
    (context) => {
      const { query, res } = context;
      const name = first(query.loglevel) || 'info';
      const level = levels.get(name.toLowerCase());
      if (level === undefined) throw new Refusal(400, `Unknown log level: ${printableLine(name.slice(0, 80))}`);
      const client = clientOf(context);
      if (!share.admits(client)) throw new Refusal(429, `${readersMax} clients are already reading the log`);
      context.respond = false;
      res.writeHead(200, { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' });
      if (context.method === 'HEAD' || res.closed) return void res.end();
      res.flushHeaders();
      const end = feed.follow(level, lineWriter(res, query.logjson === undefined ? textOf : jsonOf));
      readers.add(res);
      share.add(client);
      res.once('close', () => {
        end();
        readers.delete(res);
        share.remove(client);
      });
    },
  );
  return {
    close() {
      for (const reader of readers) reader.end();
    },
  };
}

function lineWriter(response: ServerResponse, format: (line: LogLine) => string): (line: LogLine) => void {
  let lost = 0;
  return (line) => {
    if (response.writableEnded) return;
    if (response.writableLength > unsentBytesMax) {
      lost++;
      return;
    }
    const notice = {
      ...line,
      level: 'warn',
      message: 'this reader was too slow, and has lost lines',
      fields: { lost },
    } as const;
    if (lost > 0) response.write(`${format(notice)}\n`);
    lost = 0;
    response.write(`${format(line)}\n`);
  };
}

/** `2030-01-31T12:00:00.000Z [INFO]  agent: registered: key=…` */
function textOf({ fields: { role = 'agent', ...fields }, level, message, time }: LogLine): string {
  const pairs = fieldsText(fields);
  return `${time} ${`[${level.toUpperCase()}]`.padEnd(7)} ${role}: ${printableLine(message)}${pairs && `:${pairs}`}`;
}

function jsonOf({ fields: { role = 'agent', ...fields }, level, message, time }: LogLine): string {
  return lineJson({ '@level': level, '@message': message, '@module': role, '@timestamp': time, ...fields });
}
