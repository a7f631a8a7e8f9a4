// The text with which a machine joins. It says where the cluster is, which CA proves that, and has
// a secret. Pure. No error quotes a token.
//
//     rollcall1.KIND.CLUSTER.CA.SECRET.ENDPOINTS.CHECKSUM
//
// KIND is `core`, `host`, `sync-NAME`, or `reader`. The code of `rollcall login` has the same form, with `login`.

import { createHash } from 'node:crypto';
import type { MachineKind } from '../../registry/records/access/join-records.ts';

export interface JoinToken {
  readonly kind: MachineKind;
  /** The name of the only sync that may join with it. A sync joins as a host. */
  readonly sync?: string | undefined;
  /** It is for another datacenter, which joins as a host that may only read. */
  readonly isReader?: boolean | undefined;
  /** It is a code for `rollcall login`, and admits no machine. */
  readonly isLogin?: boolean | undefined;
  /** `Authority.cluster`. */
  readonly cluster: string;
  /** The digest of a CA's public key, in hex. */
  readonly authority: string;
  /** 128 bits in hex. */
  readonly secret: string;
  /** `host:port` of the client ports of core nodes. */
  readonly endpoints: readonly string[];
}

const version = 'rollcall1';
const checksumChars = 8;
const idChars = 12;

export function secretDigest(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

/** The name of a token in lists, logs and keys. It tells nothing about the secret. */
export function tokenIdOf(secret: string): string {
  return secretDigest(secret).slice(0, idChars);
}

export function formatToken({ cluster, authority, secret, endpoints, ...use }: JoinToken): string {
  const digest = Buffer.from(authority, 'hex').toString('base64url');
  const places = Buffer.from(endpoints.join()).toString('base64url');
  const body = [version, use.isLogin ? 'login' : useOf(use), cluster, digest, secret, places].join('.');
  return `${body}.${checksumOf(body)}`;
}

/** The KIND of its text. */
export function useOf({ kind, sync, isReader }: Pick<JoinToken, 'kind' | 'sync' | 'isReader'>): string {
  if (isReader === true) return 'reader';
  return sync === undefined ? kind : `sync-${sync}`;
}

/** Without what mail programs, chats and shells put around a token and into it. A token has none of these. */
export function bareToken(text: string): string {
  return text.replace(/=\r?\n/g, '').replace(/[\s\p{Cf}\p{Pi}\p{Pf}„‚"'`<>\\]/gu, '');
}

/** A problem completes "the token …". */
export function parseToken(text: string, { isLogin = false } = {}): JoinToken | { readonly problem: string } {
  const parts = bareToken(text).split('.');
  const [given = '', use = '', cluster = '', digest = '', secret = '', endpoints = '', checksum] = parts;
  if (isLogin !== (use === 'login'))
    return {
      problem: isLogin ? 'is not one that the dashboard shows under "Command line"' : 'is a code for "rollcall login"',
    };
  if (!/^rollcall\d+$/.test(given)) {
    return { problem: `is not a join token, which begins with "${version}."; "rollcall join-token create" prints one` };
  }
  if (given !== version) return { problem: 'is of a newer release of Rollcall; upgrade this machine' };
  const sync = /^sync-(.+)/.exec(use)?.[1];
  const kind = sync === undefined && use !== 'reader' && !isLogin ? use : 'host';
  const isWhole = parts.length === 7 && checksum === checksumOf(parts.slice(0, -1).join('.'));
  if (!isWhole || (kind !== 'core' && kind !== 'host')) {
    return { problem: 'is cut off or damaged: its checksum does not match; copy it again' };
  }
  return {
    kind,
    ...(sync === undefined ? {} : { sync }),
    ...(use === 'reader' ? { isReader: true } : {}),
    ...(isLogin ? { isLogin } : {}),
    cluster,
    authority: Buffer.from(digest, 'base64url').toString('hex'),
    secret,
    endpoints: Buffer.from(endpoints, 'base64url').toString().split(','),
  };
}

/** For messages that quote an argument, which may be a token in the wrong place. */
export function withoutJoinTokens(text: string): string {
  return text.replace(
    /\brollcall\d{1,3}\.(?:core\.|host\.|login\.|reader\.|sync-)[\w.-]*(?:[ \t]*\r?\n[\s>]*[\w.-]+)*/g,
    '***',
  );
}

function checksumOf(body: string): string {
  return createHash('sha256').update(body).digest('hex').slice(0, checksumChars);
}
