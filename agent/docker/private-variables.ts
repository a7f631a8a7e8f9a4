// What of a container must not be published, because every host can read meta and tags. The
// environment is where a program gets its secrets, and many begin with `SERVICE_` by chance, so a
// suspicion is enough there. Labels and tags exist to be published, and lose only passwords. Pure.

import { maskUrls } from '../../common/runtime/mask-urls.ts';
import { metaValueCharsMax, tagCharsMax } from '../../registry/records/instances/instance.ts';
import { ownSettings, splitTags } from './service-settings.ts';

const secretName = /PASS|PWD|SECRET|TOKEN|KEY|CRED|AUTH|PRIVATE|CERT|SALT|SIGNATURE|COOKIE|DSN/i;
/** Within a value: `token=…`, `"apiKey": …`. */
const secretSetting = /(?:secret|token|key|credentials?|signature|auth)(?:[ \t]{0,8}=|["']:)/i;

/** In one password. */
const commasMax = 8;

/** For a variable of the environment. */
export function isPrivate(name: string, value: string): boolean {
  if (ownSettings.has(name.replace(/^SERVICE_(?:\d+_)?/, '').toLowerCase())) return false;
  if (secretName.test(name) || value.length > metaValueCharsMax) return true;
  return maskUrls(value) !== value || secretSetting.test(value) || passwordIn(value) !== undefined;
}

export function hasPassword(text: string): boolean {
  // A longer one is refused in any case.
  return passwordIn(text.slice(0, tagCharsMax)) === 'certain';
}

/** The tags of a list that have no password. */
export function publicTags(list: string): readonly string[] {
  const tags = splitTags(list);
  const withheld = new Set([...tags.keys()].filter((index) => hasPassword(tags[index]!)));
  // A comma within the password of a login would publish it in several tags.
  for (const [end, tag] of tags.entries()) {
    if (!tag.includes('@') || withheld.has(end)) continue;
    for (let start = end - 1; start >= Math.max(0, end - commasMax); start--) {
      const first = tags[start]!;
      if (!(endsInPassword(first) || (first.includes(':') && /@(?:tcp|unix)\(/.test(tag)))) continue;
      for (let index = start; index <= end; index++) withheld.add(index);
      break;
    }
  }
  return tags.filter((_, index) => !withheld.has(index));
}

/** `mongodb://app:abc`, but not `http://web:8080`. */
function endsInPassword(text: string): boolean {
  const [, rest] = /^[^/:]*:(.*)$/.exec(text.split('://')[1] ?? '') ?? [];
  return rest !== undefined && !/^\d{1,5}(?:\/|$)/.test(rest);
}

/** The names that such a setting has, also with a prefix: `PGPASSWORD`, `sslpassword`. */
const names = 'password|passwd|passphrase|pwd|(?<![a-z])(?:pass|pw)|client_?secret|(?:account|access|secret)_?key';
const setting = new RegExp(`(?:${names})["'\\\\]{0,2}[ \\t]{0,8}(=>?|:|%3d)[ \\t]{0,8}([^\\s;&,]{1,12})`, 'gi');
const flagOrElement = /(?:^|\s)--?(?:password|passwd|pwd) [^\s-]|<(?:password|pwd)>[^<]/i;
/** The setting says whether there is a password, or is empty. */
const noValue = /^(?:true|false|yes|no|none|null|required|""|'')[)}\]]?$/i;
/** `pass:8080` is a host and its port. */
const port = /^\d{1,5}(?:\/|$)/;

/** What follows the `@` in the names of images, packages and branches. */
const revision = /^(?:sha\d{3}:|(?:v?\d{1,9}(?:\.\d{1,9}){0,2}|main|master|latest|[0-9a-f]{7,64})(?:[-+\s,;"']|$))/;
/** Go's MySQL driver names the network, and may leave it out. */
const network = /^(?:[a-z0-9]{0,16}\(|\/)/;
const mailDomain = /^[a-z0-9.-]{1,253}\.[a-z]{2,63}$/i;

/** Of one text. Tags and meta have room for hardly more logins. */
const loginsMax = 200;
/** How much of a text around an `@` is looked at. */
const contextChars = 300;

/**
 * Recognizes the passwords in connection strings, by their form.
 *
 *     host=db password=x    Server=db;Pwd=x    jdbc:mysql://db/shop?password=x    {"password": "x"}
 *     postgres://app:x@db   app:x@tcp(db)/shop   scott/x@db   --password x
 *
 * `maybe`: `ops:ann@example.com` is a login as well as a labelled mail address. Undefined if the text has no password.
 */
function passwordIn(text: string): 'certain' | 'maybe' | undefined {
  if (flagOrElement.test(text)) return 'certain';
  for (const [, sign, value = ''] of text.matchAll(setting)) {
    if (!noValue.test(value) && !(sign === ':' && port.test(value))) return 'certain';
  }
  const parts = text.split('@');
  if (parts.length > loginsMax) return 'certain';
  const found = parts.slice(1).map((after, index) => {
    const before = parts.slice(0, index + 1).join('@');
    return loginIn(before.slice(-contextChars), after.slice(0, contextChars));
  });
  return found.includes('certain') ? 'certain' : found.find((each) => each !== undefined);
}

/** Judges the texts before and after an `@`. */
function loginIn(before: string, after: string): 'certain' | 'maybe' | undefined {
  const word = before.split(/\s/).at(-1)!;
  const hostAt = word.lastIndexOf('://');
  if (hostAt >= 0) {
    const [, rest] = /^[^/:]*:(.+)$/.exec(word.slice(hostAt + 3)) ?? [];
    return rest === undefined || /^\d{1,5}\//.test(rest) ? undefined : 'certain';
  }
  if (network.test(after)) return /[:/]/.test(before) && !before.endsWith(':') ? 'certain' : undefined;
  if (revision.test(after)) return undefined;
  if (isOracleLogin(word, after)) return 'certain';
  if (!/:[^:]/.test(word) || word.endsWith(':') || /(?:^|[^a-z])(?:mailto|sips?|xmpp|acct):[^:]{1,64}$/i.test(word))
    return undefined;
  return mailDomain.test(after.split(/[\s,;"']/)[0]!) ? 'maybe' : 'certain';
}

/** `scott/tiger`, but neither a path nor the Kerberos principal `HTTP/web.example.com@EXAMPLE.COM`. */
function isOracleLogin(word: string, after: string): boolean {
  const [user = '', password = '', ...more] = word.split('/');
  const isPrincipal = password.includes('.') && /^[A-Z.-]{1,253}$/.test(after);
  return /(?:^|[:=;,"'])[\w$#]{1,128}$/.test(user) && password !== '' && more.length === 0 && !isPrincipal;
}
