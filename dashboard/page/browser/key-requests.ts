// The requests of the view Keys that carry whole values.

import type { ChangeOutcome, KeyValueText } from '../../../registry/kv/key-messages.ts';
import { bytesOf, type Content, contentOf } from '../model/key-content.ts';
import { keyName } from '../model/key-ids.ts';
import type { Draft } from './drafts.ts';
import { ask } from './server.ts';

const timeoutMs = 30_000;

type Version = Pick<KeyValueText, 'readAt'>;

function askValue(id: string, { readAt }: Version): Promise<Response> {
  return ask(`data/key/value?key=${id}&at=${readAt}`, { signal: AbortSignal.timeout(timeoutMs) });
}

/** Null without a version. */
export async function wholeValue(id: string, version: Version | undefined): Promise<Content> {
  return version === undefined ? null : contentOf(new Uint8Array(await (await askValue(id, version)).arrayBuffer()));
}

/** A link could not send the token. */
export async function download(id: string, version: Version): Promise<void> {
  saveFile(keyName(id).split('/').at(-1) || 'value', await (await askValue(id, version)).blob());
}

export function saveFile(name: string, content: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}

export async function askInTime<T>(path: string, options: RequestInit = {}): Promise<T> {
  return (await (await ask(path, { ...options, signal: AbortSignal.timeout(timeoutMs) })).json()) as T;
}

export function sendDraft(id: string, { after, kind, readAt, revision }: Draft): Promise<ChangeOutcome> {
  const isCopy = kind === 'put-back';
  const verb = after === null ? 'delete' : isCopy ? kind : 'save';
  return askInTime(`data/key/${verb}?key=${id}&revision=${revision}${isCopy ? `&at=${readAt}` : ''}`, {
    method: 'POST',
    body: after === null || isCopy ? null : bytesOf(after),
  });
}
