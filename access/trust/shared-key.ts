// The key of a sync or of a link. Its holders have no disk and must count as one machine, so each derives
// the same key from a secret. The cluster stores only a digest of the secret, from which the key does not follow.

import { createECDH, createPrivateKey, hkdfSync, type KeyObject } from 'node:crypto';
import type { JoinToken } from './join-token.ts';

const scalarBytes = 32;

export function sharedKey({ cluster, secret }: Pick<JoinToken, 'cluster' | 'secret'>): KeyObject {
  const scalar = Buffer.from(hkdfSync('sha256', secret, cluster, 'rollcall sync key', scalarBytes));
  // Keeps it below the order of the curve.
  scalar[0]! &= 0x7f;
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(scalar);
  // Uncompressed (SEC 1, 2.3.3): one byte, then both coordinates.
  const point = curve.getPublicKey().subarray(1);
  const text = (bytes: Buffer): string => bytes.toString('base64url');
  const [x, y] = [text(point.subarray(0, scalarBytes)), text(point.subarray(scalarBytes))];
  return createPrivateKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', d: text(scalar), x, y } });
}

export function keyOfLink(secret: string): KeyObject {
  return sharedKey({ cluster: 'link', secret });
}
