// CAs as 0.3.0 and operators have made them: with dates, and with a limit on the length of paths.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { BasicConstraints } from '@peculiar/asn1-x509';
import { signedAgain } from '../../common/x509/issue-certificate.ts';

export interface Limits {
  readonly fromMs: number;
  readonly toMs: number;
  readonly pathLength?: number | undefined;
}

/** The same name and key with these limits. `key` is that of its issuer, in PEM. */
export function withLimits(pem: string, key: string, limits: Limits): string {
  const constraints = new BasicConstraints({ cA: true, pathLenConstraint: limits.pathLength });
  return signedAgain({ certificate: new X509Certificate(pem), key: createPrivateKey(key) }, limits, constraints);
}
