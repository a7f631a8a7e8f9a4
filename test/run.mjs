// Runs the tests, which `npm run build` has compiled. runner/run.ts describes the arguments.

import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

await import(
  pathToFileURL(resolve(import.meta.dirname, '..', process.env.ROLLCALL_DIST ?? 'dist', 'test/runner/run.js'))
);
