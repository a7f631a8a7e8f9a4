// The sections of the guide for applications, and its example.

import { join } from 'node:path';
import { read, root } from './project-files.ts';

export const page = read('docs/guides/applications.md');
export const example = join(root, 'docs/examples/shop');

/** With these beginnings of their headings. */
export function sectionsOf(...headings: readonly string[]): string {
  return headings.map((heading) => page.split(/^## /m).find((part) => part.startsWith(heading))!).join('');
}
