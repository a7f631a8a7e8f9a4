// What of a container must not be published, because every host can read meta and tags. The
// environment is where a program gets its secrets, and many begin with `SERVICE_` by chance, so a
// suspicion is enough there. Labels and tags exist to be published, and lose only passwords. Pure.

import { maskUrls } from '../../common/runtime/mask-urls.ts';
import { metaValueCharsMax, tagCharsMax } from '../../registry/model/instance.ts';
import { passwordIn } from './connection-strings.ts';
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
