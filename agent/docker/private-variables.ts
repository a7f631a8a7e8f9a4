// Which variables of a container's environment must not become meta. The environment is where a
// program gets its secrets, and many begin with `SERVICE_` by chance; meta is for every host to
// read. Labels are not judged: they exist to be published. Pure.

import { maskUrls } from '../../common/runtime/mask-urls.ts';
import { metaValueCharsMax } from '../../registry/model/instance.ts';

const secretName = /PASS|PWD|SECRET|TOKEN|KEY|CRED|AUTH|PRIVATE|CERT|SALT|SIGNATURE|COOKIE|DSN/i;
/** Settings of the agent, which it never publishes as meta. */
const setting = /^SERVICE_(?:\d+_)?(?:NAME$|ID$|TAGS$|IGNORE$|CHECK_)/i;

export function isPrivate(name: string, value: string): boolean {
  if (setting.test(name)) return false;
  return secretName.test(name) || value.length > metaValueCharsMax || maskUrls(value) !== value;
}
