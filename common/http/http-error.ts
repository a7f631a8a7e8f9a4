// The errors of HTTP requests (send-request.ts). A task reads their `code` and `retryAfterMs`.

/** A response whose status means that the request has failed. */
export class HttpError extends Error {
  readonly status: number;
  /** The pause for which the server asks; 0 for none. */
  readonly retryAfterMs: number;

  constructor(message: string, response: { readonly status: number; readonly retryAfterMs?: number }) {
    super(message);
    this.status = response.status;
    this.retryAfterMs = response.retryAfterMs ?? 0;
  }

  get code(): string {
    return `HTTP_${this.status}`;
  }
}

/** The deadline of the request has passed. */
export class HttpTimeout extends Error {
  readonly code = 'ETIMEDOUT';
}

/** The body of the response exceeds the caller's limit. */
export class AnswerTooLong extends Error {}
