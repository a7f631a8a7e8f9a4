// HTTP POST for webhooks. Follows no redirects, because a signed body is for one receiver.

import { unescape as decoded } from 'node:querystring';
import { HttpError } from '../../common/http/http-error.ts';
import { sendRequest } from '../../common/http/send-request.ts';
import { productVersion } from '../../common/version.ts';
import type { PostJson } from './webhook.ts';

const timeoutMs = 10_000;

export const postJson: PostJson = async (url, body, headers) => {
  const target = new URL(url);
  const credentials = Buffer.from(`${decoded(target.username)}:${decoded(target.password)}`);
  const basic = credentials.length > 1 ? { authorization: `Basic ${credentials.toString('base64')}` } : {};
  const sent = { 'user-agent': `rollcall/${productVersion}`, ...headers, ...basic };
  const response = await sendRequest({ url: target, method: 'POST', body, headers: sent, timeoutMs });
  response.body.destroy();
  const { retryAfterMs, status } = response;
  if (retryAfterMs > 0 && (status === 429 || status >= 500)) throw new HttpError(`HTTP status ${status}`, response);
  return status;
};
