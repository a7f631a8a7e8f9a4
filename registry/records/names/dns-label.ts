// Names as DNS labels. Reading is lenient: every service, id, tag and node name gets a label, with
// `-` in place of characters that a label cannot have. Registering is strict: a name that would
// change in DNS is refused, and the error suggests one that works.

/** RFC 1035 section 2.3.4. */
export const labelOctetsMax = 63;

/** A service also appears as `_service` (RFC 2782), so its label is one byte shorter. */
export const serviceOctetsMax = 62;

const usableAsIs = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/;
const strictLabel = /^[A-Za-z0-9](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9])?$/;

/**
 * The label of `name`: lower case, at most `octetsMax` long, never empty. `Web` -> `web`,
 * `10.0.0.5:80` -> `10-0-0-5-80`, `v1.2` -> `v1-2`. A name that is too long is truncated, and a
 * hash of the whole name is appended, so that two long names stay different.
 */
export function dnsLabel(name: string, octetsMax: number = labelOctetsMax): string {
  const lower = name.toLowerCase();
  if (lower.length <= octetsMax && usableAsIs.test(lower)) return lower;
  const clean = labelStart(name).replace(/(?<!-)-+$/, '');
  if (clean === '') return `x-${fnv1a(name)}`;
  if (clean.length <= octetsMax) return clean;
  return `${clean.slice(0, octetsMax - 9)}-${fnv1a(lower)}`;
}

/** What the labels of names begin with, if the names begin with `text` and go on: `Team/` -> `team-`. */
export function labelStart(text: string): string {
  return text
    .toLowerCase()
    .replace(/[^a-z0-9_-]+/g, '-')
    .replace(/^-+/, '');
}

/** The label under which a catalog has all services whose names look the same in DNS. */
export function labelOfService(name: string): string {
  return dnsLabel(name, serviceOctetsMax);
}

/**
 * The label of exactly one instance. It does not depend on other instances, so an SRV target stays
 * valid in caches. An id that is a valid label and unique in its service is its own label; others
 * get a hash of their slot: `web-1` -> `web-1`, `web.1` -> `web-1-0k3x9a2b`. The same applies to
 * `web-1` on a host if other hosts may use that id as well.
 */
export function instanceLabel({ id, slot }: { readonly id: string; readonly slot: string }): string {
  if (id === slot && id.length <= labelOctetsMax && usableAsIs.test(id)) return id;
  return `${dnsLabel(id, labelOctetsMax - markChars - 1)}-${nameMark(slot)}`;
}

const tagLabelsMax = 8;

/**
 * The names of a tag below its service, or of a node below `node`. One with dots has two names, and
 * the names above the second one exist as well; those start with a dot here: `V1.2` -> `v1-2`,
 * `v1.2`, `.2`. A text with more than `labelsMax` labels gets only the first name.
 */
export function namesBelow(text: string, labelsMax: number = tagLabelsMax): string[] {
  const label = dnsLabel(text);
  if (!text.includes('.')) return [label];
  const parts = text.split('.');
  if (parts.length > labelsMax || parts.includes('')) return [label];
  const labels = parts.map((part) => dnsLabel(part));
  return [label, labels.join('.'), ...labels.slice(1).map((_, index) => `.${labels.slice(index + 1).join('.')}`)];
}

const markChars = 8;

/**
 * A hash of eight letters and digits. It has 41 bits, so among 5,000 instances of one service, the
 * probability of two equal hashes is 1 in 170,000.
 */
export function nameMark(text: string): string {
  let low = 0x811c9dc5;
  let high = 0x9e3779b9;
  for (const octet of Buffer.from(text)) {
    low = Math.imul(low ^ octet, 0x01000193);
    high = Math.imul(high ^ octet, 0x85ebca6b) ^ (high >>> 15);
  }
  return ((low >>> 0) * 2 ** 9 + (high >>> 23)).toString(36).padStart(markChars, '0');
}

/** A 32-bit hash of a slot (a signed integer), for choosing among many instances. */
export function slotMark(slot: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < slot.length; index++) hash = Math.imul(hash ^ slot.charCodeAt(index), 0x01000193);
  return spreadBits(hash);
}

/** MurmurHash3's final step (Austin Appleby): a change of one bit changes half of the others. */
export function spreadBits(bits: number): number {
  let hash = bits;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

/**
 * Why `name` may not be registered as a `what` (`service`, `id`, `node`), or undefined if it may
 * be.
 */
export function labelProblem(what: string, name: string, octetsMax: number = labelOctetsMax): string | undefined {
  if (name === '') return `${what} is empty`;
  if (strictLabel.test(name) && name.length <= octetsMax) return undefined;
  const rule = `letters, digits, "-" and "_", starting and ending with a letter or digit, at most ${octetsMax} long`;
  // dnsLabel allows a name to start with `_`, but a registration may not.
  const suggestion = dnsLabel(name.replace(/^[^a-z0-9]+|(?<![^a-z0-9])[^a-z0-9]+$/gi, ''), octetsMax);
  // The suggestion would repeat a token, or the following lines of a damaged file.
  const advice =
    /[\n=]|\.[\w-]{20}/.test(name) || name.split(' ').length > 2 ? '' : `; use ${quoted(suggestion)} instead`;
  return `${what} ${quoted(name)} cannot be a DNS label (${rule})${advice}`;
}

/** Quotes `text` for a message, truncated to 80 characters, with control characters escaped. */
export function quoted(text: string): string {
  return JSON.stringify(text.length > 80 ? `${text.slice(0, 79)}…` : text);
}

/**
 * FNV-1a (Fowler, Noll, Vo), 32 bits as eight hex digits. It distributes names evenly; it is not a
 * cryptographic hash.
 */
function fnv1a(text: string): string {
  let hash = 0x811c9dc5;
  for (const octet of Buffer.from(text)) hash = Math.imul(hash ^ octet, 0x01000193);
  return (hash >>> 0).toString(16).padStart(8, '0');
}

/** The domain below which DNS answers, unless `rollcall dns --domain` names another. */
export const defaultDomain = 'rollcall.internal';
export const defaultDatacenter = 'dc1';

/**
 * The name of the service that a Kubernetes Service becomes if no annotation gives it one. `NAME-NAMESPACE`. Each may
 * have 63 characters, so a long one is cut, and ends with a hash of the whole.
 */
export function defaultServiceName({ name, namespace }: Readonly<Record<'name' | 'namespace', string>>): string {
  return labelOfService(`${name}-${namespace}`);
}
