// The text with which a machine joins. It says where the cluster is, which CA proves that, and has
// a secret. Pure. No error quotes a token.
//
//     rollcall1.KIND.CLUSTER.CA.SECRET.ENDPOINTS.CHECKSUM
//
// KIND is `core`, `host`, `sync-NAME`, or `reader`.

import { createHash } from 'node:crypto';
import type { MachineKind } from '../../registry/records/access/join-records.ts';

export interface JoinToken {
  readonly kind: MachineKind;
  /** The name of the only sync that may join with it. A sync joins as a host. */
  readonly sync?: string | undefined;
  /** It is for another datacenter, which joins as a host that may only read. */
  readonly isReader?: boolean | undefined;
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

export function formatToken({ kind, sync, isReader, cluster, authority, secret, endpoints }: JoinToken): string {
  const digest = Buffer.from(authority, 'hex').toString('base64url');
  const places = Buffer.from(endpoints.join()).toString('base64url');
  const body = [version, useOf({ kind, sync, isReader }), cluster, digest, secret, places].join('.');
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
export function parseToken(text: string): JoinToken | { readonly problem: string } {
  const parts = bareToken(text).split('.');
  const [given = '', use = '', cluster = '', digest = '', secret = '', endpoints = '', checksum] = parts;
  if (!/^rollcall\d+$/.test(given)) {
    return { problem: `is not a join token, which begins with "${version}."; "rollcall join-token create" prints one` };
  }
  if (given !== version) return { problem: 'is of a newer release of Rollcall; upgrade this machine' };
  const sync = /^sync-(.+)/.exec(use)?.[1];
  const kind = sync === undefined && use !== 'reader' ? use : 'host';
  const isWhole = parts.length === 7 && checksum === checksumOf(parts.slice(0, -1).join('.'));
  if (!isWhole || (kind !== 'core' && kind !== 'host')) {
    return { problem: 'is cut off or damaged: its checksum does not match; copy it again' };
  }
  return {
    kind,
    ...(sync === undefined ? {} : { sync }),
    ...(use === 'reader' ? { isReader: true } : {}),
    cluster,
    authority: Buffer.from(digest, 'base64url').toString('hex'),
    secret,
    endpoints: Buffer.from(endpoints, 'base64url').toString().split(','),
  };
}

/** For messages that quote an argument, which may be a token in the wrong place. */
export function withoutJoinTokens(text: string): string {
  return text.replace(
    /\brollcall\d{1,3}\.(?:core\.|host\.|reader\.|sync-)[\w.-]*(?:[ \t]*\r?\n[\s>]*[\w.-]+)*/g,
    '***',
  );
}

function checksumOf(body: string): string {
  return createHash('sha256').update(body).digest('hex').slice(0, checksumChars);
}
