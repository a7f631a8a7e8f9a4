// Explains failed handshakes and what to do about them: the errors of Node and OpenSSL name neither
// the setting nor the side that has the problem. Pure.

interface TlsError {
  readonly code?: string | undefined;
  readonly message: string;
}

/**
 * OpenSSL's reason without file and line: `0A0000C7:SSL routines:…:peer did not return a
 * certificate:…`. Other messages are returned unchanged.
 */
export function opensslReason({ message }: TlsError): string {
  return /error:[0-9A-F]+:[^:]*:[^:]*:([^:]+):/.exec(message)?.[1] ?? message;
}

/** The line in a server's log about a client whose handshake failed. */
export function clientProblem(error: TlsError, authorizationError: Error | string | null): string {
  // This is a code, although its type says otherwise.
  if (authorizationError) return `refused a client certificate: ${certificateReason(String(authorizationError))}`;
  switch (error.code) {
    case 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE':
      return 'refused a client without a certificate';
    case 'ERR_SSL_HTTP_REQUEST':
    case 'ERR_SSL_WRONG_VERSION_NUMBER':
      return 'a client does not speak TLS on a TLS port';
    case 'ERR_SSL_NO_APPLICATION_PROTOCOL':
      return 'a client offered neither h2 nor http/1.1 (ALPN)';
    case 'ERR_TLS_HANDSHAKE_TIMEOUT':
      return 'a TLS handshake timed out';
    case 'ECONNRESET':
      // One that refuses the certificate looks the same as one that has waited too long.
      return 'a client aborted the TLS handshake; only its own log can say why';
    default:
      // The client sent this alert, so it concerns our certificate.
      if (/_ALERT_(BAD_CERTIFICATE|UNKNOWN_CA|CERTIFICATE_)/.test(error.code ?? '')) {
        return `a client does not trust the certificate: ${opensslReason(error)}`;
      }
      return `a TLS handshake failed: ${opensslReason(error)}`;
  }
}

/** X509 verification codes (OpenSSL's verify(1)) that operators may see. */
const certificateReasons: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'it has expired',
  CERT_NOT_YET_VALID: 'it is not valid yet (are the clocks right?)',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'it is self-signed',
  SELF_SIGNED_CERT_IN_CHAIN: 'its CA is not trusted',
  UNABLE_TO_GET_ISSUER_CERT: 'its CA is not trusted',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'its CA is not trusted',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its CA is not trusted',
  CERT_SIGNATURE_FAILURE: 'it was not signed by the trusted CA of that name',
  INVALID_PURPOSE: 'it was not issued for this purpose (extendedKeyUsage)',
};

/** Why a certificate is refused, in a sentence about it. */
export function certificateReason(code: string): string {
  const words = certificateReasons[code];
  return words === undefined ? code : `${words} (${code})`;
}

const untrusted = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'CERT_SIGNATURE_FAILURE',
]);

/** The client's options, named in advice. */
export interface ClientTlsFlags {
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
  readonly serverName?: string;
}

/** Why a server cannot be reached over TLS; the caller adds the name of the server. */
export function serverProblem(error: TlsError, flags: ClientTlsFlags): string {
  const code = error.code ?? '';
  if (untrusted.has(code)) {
    // Newer versions of Node.js add advice about flags of their own.
    return `the server's certificate is not trusted: ${error.message.split(';')[0]}; name its CA with ${flags.cacert}`;
  }
  const byClock = /^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(code) ? ' by the clock of this machine' : '';
  if (code in certificateReasons) return `the server's certificate was refused: ${error.message}${byClock}`;
  switch (code) {
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      return `the server's certificate is for another name${flags.serverName ? ` (see ${flags.serverName})` : ''}: ${error.message}`;
    case 'ECONNRESET':
      return `the server aborted the TLS handshake: perhaps it does not accept the client certificate (${flags.cert}, ${flags.key})`;
    default:
      return opensslProblem(opensslReason(error), flags);
  }
}

/** Whether the error of a call has a text of `serverProblem`, which shows that a server listens. */
export function isTlsProblem(error: unknown): boolean {
  const words = /the server('s certificate| refuses| aborted the TLS| does not speak (TLS|HTTP\/2 over TLS))/;
  return error instanceof Error && words.test(error.message);
}

/**
 * OpenSSL's errors have a code of their own or EPROTO, depending on the case; the reason is always
 * there.
 */
function opensslProblem(reason: string, { cert, key }: ClientTlsFlags): string {
  if (/wrong version number|packet length too long/.test(reason)) return 'the server does not speak TLS: use http://';
  if (/alert no application protocol/.test(reason)) return 'the server does not speak HTTP/2 over TLS (ALPN h2)';
  if (!/\balert\b/.test(reason)) return reason;
  // The server sent an alert, nearly always about our certificate.
  const refusal = `the server refuses the TLS handshake: ${reason}`;
  // Go's servers call a missing certificate a bad one.
  const isAboutOurs = /certificate (revoked|expired|unknown)|unsupported certificate|unknown ca/;
  if (isAboutOurs.test(reason)) return `the server refuses our client certificate (${cert}): ${reason}`;
  return /certificate|handshake failure|access denied/.test(reason)
    ? `${refusal}; does it ask for a client certificate? (${cert}, ${key})`
    : refusal;
}
