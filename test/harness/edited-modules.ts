// Puts a fault back into the product while it is loaded, so that a test can show that a simulator finds it.

import { accessSync } from 'node:fs';
import type { LoadHook } from 'node:module';

export type Edit = readonly [file: string, right: string, wrong: string];

/** A hook of the module loader. Each `right` must occur exactly once in its file. */
export function editing(edits: () => readonly Edit[]): LoadHook {
  return async (url, context, next) => {
    // An edit of a file that was moved would never be made.
    for (const [file] of edits()) accessSync(new URL(`../../${file}.ts`, import.meta.url));
    const loaded = await next(url, context);
    let { source } = loaded;
    for (const [file, right, wrong] of edits().filter(([name]) => url.endsWith(`/${name}.ts`))) {
      if (String(source).split(right).length !== 2) throw new Error(`${file} does not have "${right}" exactly once`);
      source = String(source).replace(right, wrong);
    }
    return { ...loaded, source };
  };
}
