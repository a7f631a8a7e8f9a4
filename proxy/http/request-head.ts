// The head of a request, as the HTTP port has understood it.

import type { FieldLines } from './field-lines.ts';

export interface RequestHead {
  readonly method: string;
  /** The request target as the client sent it. */
  readonly url: string;
  readonly version: '1.0' | '1.1' | '2';
  /** All values of Host. */
  readonly hosts: readonly string[];
  /** The end-to-end fields, without those that `headText` writes itself. */
  readonly lines: FieldLines;
  /** Undefined if the request does not mention a body. */
  readonly framing: number | 'chunked' | undefined;
  /** The client's connection can carry another request afterwards. */
  readonly isPersistent: boolean;
  /** The client waits for `100 Continue` before it sends the body. */
  readonly expectsContinue: boolean;
  readonly takesTrailers: boolean;
  /** The protocols that the client wants to change to; mostly empty. */
  readonly upgrade: string;
  /** It has credentials of a scheme that logs in the connection instead of the request. */
  readonly logsIn: boolean;
  /** For OPTIONS and TRACE: how many more proxies may forward it. */
  readonly maxForwards: number | undefined;
  /** It has credentials for a proxy, which are not forwarded. */
  readonly isForProxy: boolean;
  /** It has an Upgrade that cannot be forwarded: one that Connection does not name, or one with a chunked body. */
  readonly hasOddUpgrade: boolean;
  readonly via: string;
  /** The proxies that have named themselves in CDN-Loop (RFC 8586). Its fields are among `lines`. */
  readonly cdnLoop: string;
}
