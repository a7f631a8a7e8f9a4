// Finds the line in the body of a failed health check that says why it failed. The line goes into
// the instance record, so only what is plain text, or an obvious message in JSON, is taken. Pure.

import { objectIn } from '../../common/runtime/json-in.ts';
import { maskUrls } from '../../common/runtime/mask-urls.ts';

/** A longer line is cut, because every copy of the record has it. */
const messageCharsMax = 120;
/** Where servers put a message for people, the most specific ones first (RFC 9457 has `detail`). */
const messageFields = ['message', 'detail', 'error', 'errors', 'reason', 'description', 'msg', 'title'] as const;
/**
 * Where frameworks list the parts of a service, by name: Spring Boot, MicroProfile, ASP.NET,
 * NestJS, and health+json.
 */
const partFields = ['components', 'checks', 'entries', 'error', 'details'] as const;
const isWorking = /^(?:up|ok|pass|passed|passing|healthy|warn|unknown)$/i;
/** `{"error":{"errors":[{"message":"…"}]}}` */
const depthMax = 4;

type Fields = Readonly<Record<string, unknown>>;

export interface FailedAnswer {
  /** `503 Service Unavailable`; a message that only repeats it is none. */
  readonly statusLine: string;
  readonly contentType: string;
  readonly body: string;
}

/** Empty if the body has no message. */
export function bodyMessage({ statusLine, contentType, body }: FailedAnswer): string {
  const isNew = (text: string): boolean => text !== '' && !statusLine.toLowerCase().includes(text.toLowerCase());
  const type = contentType.split(';')[0]!.trim().toLowerCase();
  const text = body.trim();
  const candidates = text.startsWith('{')
    ? jsonMessages(text)
    : type === '' || type === 'text/plain'
      ? [plainMessage(text)]
      : [];
  const message = maskUrls(candidates.map(firstLine).find(isNew) ?? '');
  // Markup and binary data say nothing to a person.
  if (message.startsWith('<') || /[\p{Cc}\ufffd]/u.test(message)) return '';
  return message.length <= messageCharsMax ? message : `${message.slice(0, messageCharsMax - 1)}…`;
}

/** Kubernetes and its relatives list all parts, with `[+]` before those that work. */
function plainMessage(text: string): string {
  return text.replace(/^(?:\[\+\].*(?:\n|$))+/, '');
}

function firstLine(text: string): string {
  return text.trimStart().split('\n', 1)[0]!.replace(/\s+/g, ' ').trim();
}

function jsonMessages(text: string): readonly string[] {
  const answer = objectIn(text);
  return answer === undefined ? [] : [...messagesIn(answer, depthMax), ...failedParts(answer)];
}

function messagesIn(value: unknown, depth: number): readonly string[] {
  if (typeof value === 'string') return [value];
  if (typeof value !== 'object' || value === null || depth === 0) return [];
  if (Array.isArray(value)) return messagesIn(value[0], depth - 1);
  const fields = value as Fields;
  return messageFields.flatMap((name) => (Object.hasOwn(fields, name) ? messagesIn(fields[name], depth - 1) : []));
}

/** `db: connection refused` for each part that does not work. */
function failedParts(answer: Fields): readonly string[] {
  const parts = partFields.flatMap((field) => Object.entries(Object(answer[field]) as Fields));
  return parts.flatMap(([key, value]) => {
    const part = Object(Array.isArray(value) ? value[0] : value) as Fields;
    const { details, name = key, output, status } = part;
    if (typeof status !== 'string' || isWorking.test(status)) return [];
    const [message = status] = [...messagesIn(part, 1), ...messagesIn(details, 2), ...messagesIn(output, 1)];
    return [`${String(name)}: ${message}`];
  });
}
