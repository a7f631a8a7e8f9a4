// Finds the blocks of a PEM text (RFC 7468).

/** The blocks with this label, each from its BEGIN line to its END line. Incomplete ones are left out. */
export function pemBlocks(text: string, label: 'CERTIFICATE' | 'X509 CRL'): string[] {
  const [begin, end] = [`-----BEGIN ${label}-----`, `-----END ${label}-----`];
  return text
    .split(begin)
    .slice(1)
    .flatMap((rest) => {
      const length = rest.indexOf('-');
      return length >= 0 && rest.startsWith(end, length) ? [begin + rest.slice(0, length) + end] : [];
    });
}

/** The DER that one of those blocks encodes. */
export function derOfBlock(block: string): Buffer {
  return Buffer.from(block.split('-----')[2] ?? '', 'base64');
}
