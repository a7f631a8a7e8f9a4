// Constants of the DNS protocol, with their IANA names.

export const RecordType = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  MX: 15,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  OPT: 41,
  SVCB: 64,
  HTTPS: 65,
  IXFR: 251,
  AXFR: 252,
  ANY: 255,
} as const;

export const Rcode = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  /** RFC 6891 section 6.1.3. The upper eight of these twelve bits are in the OPT record. */
  BADVERS: 16,
} as const;
export type Rcode = (typeof Rcode)[keyof typeof Rcode];

export const classIn = 1;

/** The extended DNS errors (RFC 8914) that apply here. */
export const ExtendedError = {
  STALE_ANSWER: 3,
  NOT_READY: 14,
  PROHIBITED: 18,
  NOT_AUTHORITATIVE: 20,
  NO_REACHABLE_AUTHORITY: 22,
} as const;
export type ExtendedError = (typeof ExtendedError)[keyof typeof ExtendedError];

export const headerOctets = 12;

/** Size limit of a message over UDP without EDNS (RFC 1035 section 2.3.4). */
export const plainUdpOctetsMax = 512;

/**
 * The most that one datagram can carry over IPv4 and IPv6: 65,535 without the headers of IPv6 and
 * UDP.
 */
export const datagramOctetsMax = 65_487;

/** The largest value of the length field of a message over TCP (RFC 1035 section 4.2.2). */
export const tcpOctetsMax = 65_535;
