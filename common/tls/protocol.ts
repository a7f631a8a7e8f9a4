// Rules for all our TLS connections, both incoming and outgoing: RFC 9113 section 9.2 for HTTP/2.
// They suit the other protocols on the same port as well.

import { constants } from 'node:crypto';
import type { SecureContextOptions } from 'node:tls';

/** In order of preference. The first bytes identify a client without ALPN. */
export const alpnProtocols: readonly string[] = ['h2', 'http/1.1'];

/**
 * The suites of TLS 1.3, and those of TLS 1.2 that RFC 9113 does not prohibit: ephemeral keys,
 * authenticated encryption.
 */
export const ciphers: readonly string[] = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
];

/** A function, so that a command without TLS does not load `node:crypto`. */
export const protocolOptions = (): SecureContextOptions => ({
  minVersion: 'TLSv1.2',
  ciphers: ciphers.join(':'),
  secureOptions: constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_NO_COMPRESSION,
});
