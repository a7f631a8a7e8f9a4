// HTTP POST for webhooks. Follows no redirects, because a signed body is for one receiver.

import { HttpError } from '../../common/http/http-error.ts';
import { basicHeader, sendOutside } from '../../common/http/http-proxy.ts';
import { productVersion } from '../../common/version.ts';
import type { PostJson } from './webhook.ts';

const timeoutMs = 10_000;

export const postJson: PostJson = async (url, body, headers) => {
  const target = new URL(url);
  const sent = { 'user-agent': `rollcall/${productVersion}`, ...headers, ...basicHeader('authorization', target) };
  const response = await sendOutside({ url: target, method: 'POST', body, headers: sent, timeoutMs });
  response.body.destroy();
  const { retryAfterMs, status } = response;
  if (retryAfterMs > 0 && (status === 429 || status >= 500)) throw new HttpError(`HTTP status ${status}`, response);
  return status;
};
