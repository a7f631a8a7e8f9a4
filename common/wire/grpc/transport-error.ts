// The error of a call that failed because of its connection, not because the peer responded with an
// error. Only this layer knows whether the request was sent; the retry policy above decides whether
// to send it again.

import { ApiError, Status } from '../api/status.ts';

/** UNAVAILABLE: the connection failed or refused the call. */
export class TransportError extends ApiError {
  /**
   * True if the request certainly never reached a handler: it was not sent, was refused, or came
   * after the peer's GOAWAY.
   */
  readonly notSent: boolean;

  constructor(message: string, notSent: boolean) {
    super(Status.UNAVAILABLE, message);
    this.notSent = notSent;
  }
}
