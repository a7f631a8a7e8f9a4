// CAs as 0.3.0 and operators have made them: with dates, and with a limit on the length of paths.

import { sign, X509Certificate } from 'node:crypto';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import { BasicConstraints, Certificate, id_ce_basicConstraints, Validity } from '@peculiar/asn1-x509';

export interface Limits {
  readonly fromMs: number;
  readonly toMs: number;
  readonly pathLength?: number | undefined;
}

/** The same name and key with these limits. `key` is that of its issuer, in PEM. */
export function withLimits(pem: string, key: string, { fromMs, toMs, pathLength }: Limits): string {
  const { signatureAlgorithm, tbsCertificate } = AsnConvert.parse(new X509Certificate(pem).raw, Certificate);
  const constraints = new BasicConstraints({ cA: true, pathLenConstraint: pathLength });
  const extension = tbsCertificate.extensions.find(({ extnID }) => extnID === id_ce_basicConstraints);
  Object.assign(extension, { critical: true, extnValue: new OctetString(AsnConvert.serialize(constraints)) });
  tbsCertificate.validity = new Validity({ notBefore: new Date(fromMs), notAfter: new Date(toMs) });
  const signature = sign('sha256', Buffer.from(AsnConvert.serialize(tbsCertificate)), key);
  const certificate = new Certificate({
    tbsCertificate,
    signatureAlgorithm,
    signatureValue: new Uint8Array(signature).buffer,
  });
  return String(new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))));
}
