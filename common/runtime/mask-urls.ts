// Takes the secrets out of URLs before they reach a log, the registry, the journal or the
// dashboard. No list of names can say which parameter is a secret, so every value is masked.

const mask = '***';
/** What ends a URL in a sentence, and is not part of it. */
const closingMarks = `:,;.)]>"'`;

/**
 * A URL or a request's path without its user, password, query values and fragment:
 * `http://ann:pw@host/a?token=t&b` becomes `http://***@host/a?token=***&***`.
 */
export function maskUrl(url: string): string {
  const queryAt = url.search(/[?#]/);
  if (queryAt === -1) return withoutUser(url);
  const query = url.slice(queryAt + 1);
  const masked = url[queryAt] === '#' ? mask : query.split('&').map(withoutValue).join('&');
  return withoutUser(url.slice(0, queryAt + 1)) + masked;
}

/** Masks the URLs, and the paths with a query, in a text such as an error message. */
export function maskUrls(text: string): string {
  if (!text.includes('@') && !text.includes('?')) return text;
  return text.replace(/\S+/g, (word) => {
    let end = word.length;
    while (end > 0 && closingMarks.includes(word[end - 1]!)) end--;
    const start = word.indexOf('/');
    if (start === -1 || start >= end) return word;
    // The colon of the scheme belongs to the URL.
    const from = word[start - 1] === ':' ? start - 1 : start;
    return word.slice(0, from) + maskUrl(word.slice(from, end)) + word.slice(end);
  });
}

/**
 * Masks a setting that could not be parsed. Nothing says where a password ends there, so everything
 * between the first scheme and the last `@` counts as one.
 */
export function maskBrokenUrls(text: string): string {
  const userEnd = text.lastIndexOf('@');
  if (userEnd === -1) return maskUrls(text);
  const [scheme = ''] = /^[a-z]{1,16}:\/\//i.exec(text) ?? [];
  return maskUrls(scheme + mask + text.slice(userEnd));
}

function withoutUser(url: string): string {
  const slashAt = url.indexOf('/');
  if (url[slashAt - 1] !== ':' || url[slashAt + 1] !== '/') return url;
  const hostAt = slashAt + 2;
  const pathAt = url.indexOf('/', hostAt);
  const userEnd = url.lastIndexOf('@', pathAt === -1 ? url.length : pathAt);
  return userEnd < hostAt ? url : url.slice(0, hostAt) + mask + url.slice(userEnd);
}

function withoutValue(parameter: string): string {
  const valueAt = parameter.indexOf('=') + 1;
  return parameter === '' ? '' : parameter.slice(0, valueAt) + mask;
}
