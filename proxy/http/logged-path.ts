// A request's path as the access log shows it: without the values of its query.

import { maskUrl } from '../../common/runtime/mask-urls.ts';

export function loggedPath(path: string | undefined): string | undefined {
  return path === undefined ? undefined : maskUrl(path);
}
