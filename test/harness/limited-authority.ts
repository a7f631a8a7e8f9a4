// CAs as 0.3.0 and operators have made them: with dates, and with a limit on the length of paths.

import { createPrivateKey, sign, X509Certificate } from 'node:crypto';
import { encoded, extensionsOf, oid, signedFields } from '../../common/x509/certificate-fields.ts';
import * as der from '../../common/x509/der.ts';

export interface Limits {
  readonly fromMs: number;
  readonly toMs: number;
  readonly pathLength?: number | undefined;
}

/** The same name and key with these limits. `key` is that of its issuer, in PEM. */
export function withLimits(pem: string, key: string, { fromMs, toMs, pathLength }: Limits): string {
  const certificate = new X509Certificate(pem);
  const fields = signedFields(certificate).map(encoded);
  const yes = der.der(der.tag.boolean, Buffer.of(0xff));
  const value = der.sequence(yes, ...(pathLength === undefined ? [] : [der.integer(Buffer.of(pathLength))]));
  const constraints = der.sequence(
    der.objectIdentifier(oid.basicConstraints),
    yes,
    der.der(der.tag.octetString, value),
  );
  const extensions = extensionsOf(certificate).map(({ isOfType, whole }) =>
    isOfType(oid.basicConstraints) ? constraints : whole,
  );
  fields[4] = der.sequence(der.time(fromMs), der.time(toMs));
  fields[7] = der.explicit(3, der.sequence(...extensions));
  const toBeSigned = der.sequence(...fields);
  const signature = der.bitString(sign('sha256', toBeSigned, createPrivateKey(key)));
  return String(new X509Certificate(der.sequence(toBeSigned, fields[2]!, signature)));
}
