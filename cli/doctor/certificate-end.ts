// Adapter: when the certificate in a file ends.

import { X509Certificate } from 'node:crypto';
import { readUserBytes } from '../../common/files/user-file.ts';
import { decodePem } from '../../common/files/user-text.ts';

/** Wall-clock ms. The file has been read before, so it exists and is a certificate. */
export function certificateEnd(path: string): number {
  return Date.parse(new X509Certificate(decodePem(readUserBytes(path))).validTo);
}
