// Puts a fault back into the compiled product while it is loaded, so that a test can show that a simulator finds it.

import type { LoadHook } from 'node:module';

export type Edit = readonly [file: string, right: string, wrong: string];

/** A hook of the module loader. Each `right` must occur exactly once in its file. */
export function editing(edits: () => readonly Edit[]): LoadHook {
  return async (url, context, next) => {
    const loaded = await next(url, context);
    let { source } = loaded;
    for (const [file, right, wrong] of edits().filter(([name]) => url.endsWith(`/${name}.js`))) {
      if (String(source).split(right).length !== 2) throw new Error(`${file} does not have "${right}" exactly once`);
      source = String(source).replace(right, wrong);
    }
    return { ...loaded, source };
  };
}
