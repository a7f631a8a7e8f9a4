// Tests run compiled: `npm run build` first (npm ci does it by itself).
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const tests = `${process.env.ROLLCALL_DIST ?? 'dist'}/test`;
const compiled = (path) => import(pathToFileURL(resolve(tests, path)));
const { runnerSettings } = await compiled('runner/ava-events.js');
const { enterOwnNetwork } = await compiled('harness/own-network.js');

// For `npx ava`. Below test/run.mjs, this process is inside already.
await enterOwnNetwork();

export default {
  // Groups are several files in one process; only test/run.mjs runs them.
  files: [`${tests}/**/*.test.js`, ...(process.env.ROLLCALL_TEST_GROUPS ? [] : [`!${tests}/groups/**`])],
  require: [`./${tests}/runner/file-process.js`],
  workerThreads: false,
  // More than the cores of CI: many files wait. The full run has more processes in each file.
  concurrency: process.env.ROLLCALL_TEST_QUICK ? 6 : 4,
  // Without the end of any test. Conditions have a limit of their own, far below (harness/eventually.ts).
  timeout: '4m',
  ...runnerSettings,
};
