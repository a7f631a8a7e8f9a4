// Domain names in a form that is convenient to compare, split and encode: the octets of the wire
// format, one per character, in lower case and without the root's zero. `web.service` is
// '\x03web\x07service'. A parent is a suffix, and a dot within a label is an ordinary octet.

export type Name = string;

/** RFC 1035 section 2.3.4, without the octet of the root. */
export const nameOctetsMax = 254;

export const root: Name = '';

/** Joins labels, leftmost first. Each has 1 to 63 octets, which dnsLabel() ensures. */
export function nameOf(...labels: readonly string[]): Name {
  let name = '';
  for (const label of labels) name += String.fromCharCode(label.length) + label;
  return name;
}

/** Parses a host name or domain in the usual form, without escapes. A trailing dot is allowed. */
export function nameFromText(text: string): Name {
  const labels = (text.endsWith('.') ? text.slice(0, -1) : text).toLowerCase().split('.');
  return labels.length === 1 && labels[0] === '' ? root : nameOf(...labels);
}

/** Returns the labels, leftmost first. */
export function labelsOf(name: Name): string[] {
  const labels: string[] = [];
  for (let at = 0; at < name.length;) {
    const end = at + 1 + name.charCodeAt(at);
    labels.push(name.slice(at + 1, end));
    at = end;
  }
  return labels;
}

/** Whether `name` equals `ancestor` or is below it. */
export function isWithin(name: Name, ancestor: Name): boolean {
  if (!name.endsWith(ancestor)) return false;
  // The same octets may also occur inside a label, so the suffix must start between labels.
  const cut = name.length - ancestor.length;
  let at = 0;
  while (at < cut) at += 1 + name.charCodeAt(at);
  return at === cut;
}

/** The labels of `name` above `apex`, leftmost first; undefined if it is not within `apex`. */
export function labelsAbove(name: Name, apex: Name): string[] | undefined {
  return isWithin(name, apex) ? labelsOf(name.slice(0, name.length - apex.length)) : undefined;
}
