// The command after `watch … --`: runs once for each event, one after the other, with the event in
// ETCD_WATCH_* variables, whose values are quoted as in Go, like etcdctl's.

import type { WatchResponse } from '../common/wire/api/generated/messages.ts';
import { type CommandEnvironment, runCommand } from './child-command.ts';
import { goQuote } from './format/go-quote.ts';
import { eventName } from './printers/names.ts';

/**
 * Resolves once the command has run for every event; rejects with etcdctl's message if one run
 * fails.
 */
export async function runForEvents(
  command: readonly string[],
  { header, events }: WatchResponse,
  env: CommandEnvironment,
): Promise<void> {
  for (const { type, kv } of events) {
    const { failure } = await runCommand(command, {
      ...env,
      ETCD_WATCH_REVISION: String(header?.revision ?? 0),
      ETCD_WATCH_EVENT_TYPE: goQuote(eventName(type)),
      ETCD_WATCH_KEY: goQuote(kv?.key ?? ''),
      ETCD_WATCH_VALUE: goQuote(kv?.value ?? ''),
    });
    if (failure !== undefined) {
      throw new Error(`command [${command.map((word) => goQuote(word)).join(' ')}] error (${failure})`);
    }
  }
}
