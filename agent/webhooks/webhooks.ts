// The webhooks of an agent: it follows the journal of the cluster and delivers the events to each
// URL. Any agent can do this for the whole cluster, also for hosts that are gone.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { readSecretLine } from '../../common/files/user-file.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { UsageError } from '../../common/runtime/role.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { entryWords, unknownWord } from '../../registry/journal/entry-words.ts';
import { JournalFeed } from '../../registry/journal/journal-feed.ts';
import type { DeliveryStore } from './delivery-store.ts';
import { type PostJson, Webhook } from './webhook.ts';

const section = 'Webhooks';
const { items, text } = rowsIn(section);
const urlsMax = 10;

export const webhookOptions = defineOptions({
  webhook: items(
    'URL,…',
    'URLs to which the events of all services, nodes and members of the cluster are posted as JSON',
  ),
  'webhook-on': items('WORD,…', `send only these events or statuses to the webhooks: ${entryWords.join(', ')}`),
  'webhook-secret-file': text(
    'FILE',
    'file whose first line is the secret that signs webhook requests (HMAC-SHA256, in the header X-Rollcall-Signature)',
  ),
});

export interface WebhookSettings {
  readonly urls: readonly string[];
  readonly words: readonly string[];
  readonly secret: string | undefined;
}

/** Throws a UsageError. */
export function webhookSettings(values: OptionValues<typeof webhookOptions>): WebhookSettings {
  const { webhook: urls, webhookOn: words, webhookSecretFile: path } = values;
  const wrong = urls.find((url) => !/^https?:$/.test(URL.canParse(url) ? new URL(url).protocol : ''));
  if (wrong !== undefined) throw new UsageError(`--webhook: "${wrong}" is not an http or https URL`);
  if (urls.length > urlsMax) throw new UsageError(`--webhook: ${urls.length} URLs, more than ${urlsMax}`);
  const unknown = unknownWord(words);
  if (unknown !== undefined) throw new UsageError(`--webhook-on: "${unknown}" is none of ${entryWords.join(', ')}`);
  return { urls, words, secret: path === '' ? undefined : secretIn(path) };
}

function secretIn(path: string): string {
  let secret: string;
  try {
    secret = readSecretLine(path);
  } catch (error) {
    throw new UsageError(`--webhook-secret-file: ${messageOf(error)}`);
  }
  if (secret === '') throw new UsageError(`--webhook-secret-file: the first line of ${path} is empty`);
  return secret;
}

export interface WebhookParts extends TaskEnvironment {
  readonly service: Service;
  readonly node: string;
  readonly store: DeliveryStore;
  readonly post: PostJson;
}

/** Starts at once. Returns a function that ends it. */
export function startWebhooks({ urls, words, secret }: WebhookSettings, parts: WebhookParts): () => void {
  if (urls.length === 0) return () => {};
  const { store } = parts;
  const receivers = urls.map((url) => ({
    url,
    doneMs: store.doneMs(url),
    webhook: new Webhook({ ...parts, url, words, secret, onDone: (doneMs) => store.save(url, doneMs) }),
  }));
  const known = receivers.flatMap(({ doneMs }) => doneMs ?? []);
  let isNoted = false;
  const feed: JournalFeed = new JournalFeed({
    ...parts,
    afterMs: known.length === 0 ? undefined : Math.min(...known),
    onEntries: ({ entries, writtenMs, isPast }) => {
      for (const { doneMs, webhook } of receivers) {
        // A new URL gets nothing from the past.
        if (doneMs === undefined ? !isPast : writtenMs > doneMs) webhook.add(entries, writtenMs);
      }
    },
    onChange: () => {
      const { pastMs } = feed;
      if (isNoted || pastMs === undefined) return;
      isNoted = true;
      // Otherwise, a restart before the first delivery would lose events.
      for (const { doneMs, url } of receivers) if (doneMs === undefined) store.save(url, pastMs);
    },
  });
  feed.start();
  return () => {
    feed.close();
    for (const { webhook } of receivers) webhook.close();
  };
}
