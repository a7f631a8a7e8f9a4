// Which certificate of a file limits its use, and when an operator should hear of its end. Pure.

import { X509Certificate } from 'node:crypto';
import { pemBlocks } from '../x509/pem-blocks.ts';

/** Wall-clock ms. */
export interface Validity {
  readonly startMs: number;
  readonly endMs: number;
}

/** The alert RollcallCertificateExpiring has the same two figures. */
const noticeMsMax = 14 * 86_400_000;
const noticeShare = 1 / 5;
/** CAs may sign each other. */
const chainLengthMax = 8;

/** Certificates that renew themselves do so earlier. */
export function endsSoon({ startMs, endMs }: Validity, nowMs: number): boolean {
  return endMs - nowMs < Math.min(noticeMsMax, (endMs - startMs) * noticeShare);
}

/**
 * Takes the PEM texts of a certificate with its chain, and of trusted CAs. A chain ends with its
 * first certificate to end. Of the CAs, those count that the chain leads to; if there are none, the
 * one that ends last. So an old CA beside its successor is no reason for alarm.
 */
export function validities(pems: { readonly cert?: string | undefined; readonly ca?: string | undefined }): {
  readonly cert: Validity | undefined;
  readonly ca: Validity | undefined;
} {
  const chain = certificatesIn(pems.cert);
  const trusted = byEnd(certificatesIn(pems.ca));
  const ca = byEnd(issuersOf(chain.at(-1), trusted))[0] ?? trusted.at(-1);
  const [cert] = byEnd(chain);
  return { cert: cert && validityOf(cert), ca: ca && validityOf(ca) };
}

/** Of several issuers of one certificate, the last in `trusted` counts. */
function issuersOf(certificate: X509Certificate | undefined, trusted: readonly X509Certificate[]): X509Certificate[] {
  const issuers: X509Certificate[] = [];
  for (let at = certificate; at !== undefined && issuers.length < chainLengthMax;) {
    const issued: X509Certificate = at;
    at = trusted.findLast((it) => issued.issuer === it.subject && issued.verify(it.publicKey));
    if (at === undefined || issuers.includes(at)) break;
    issuers.push(at);
  }
  return issuers;
}

function certificatesIn(pem = ''): X509Certificate[] {
  return pemBlocks(pem, 'CERTIFICATE').map((block) => new X509Certificate(block));
}

function byEnd(certificates: readonly X509Certificate[]): X509Certificate[] {
  return certificates.toSorted((one, other) => validityOf(one).endMs - validityOf(other).endMs);
}

export function validityOf({ validFrom, validTo }: X509Certificate): Validity {
  return { startMs: Date.parse(validFrom), endMs: Date.parse(validTo) };
}
