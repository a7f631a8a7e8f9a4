// Adapter: HTTP POST for webhooks. Follows no redirects, because a signed body is for one receiver.

import { unescape as decoded } from 'node:querystring';
import type { PostJson } from './webhook.ts';

const timeoutMs = 10_000;

export const postJson: PostJson = async (url, body, headers) => {
  const signal = AbortSignal.timeout(timeoutMs);
  // fetch refuses a URL with credentials.
  const target = new URL(url);
  const credentials = Buffer.from(`${decoded(target.username)}:${decoded(target.password)}`);
  const basic = credentials.length > 1 ? { authorization: `Basic ${credentials.toString('base64')}` } : {};
  Object.assign(target, { username: '', password: '' });
  const response = await fetch(target, {
    method: 'POST',
    body,
    headers: { ...headers, ...basic },
    redirect: 'manual',
    signal,
  });
  await response.body?.cancel();
  return response.status;
};
