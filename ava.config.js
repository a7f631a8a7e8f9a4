import { enterOwnNetwork } from './test/harness/own-network.ts';
import { runnerSettings } from './test/runner/ava-events.ts';

// For `npx ava`. Below test/run.ts, this process is inside already.
await enterOwnNetwork();

export default {
  // Groups are several files in one process; only test/run.ts runs them.
  files: ['test/**/*.test.ts', ...(process.env.ROLLCALL_TEST_GROUPS ? ['dist/groups/*.test.ts'] : [])],
  extensions: ['ts'],
  require: ['./test/runner/file-process.ts'],
  workerThreads: false,
  // More than the cores of CI: many files wait. The full run has more processes in each file.
  concurrency: process.env.ROLLCALL_TEST_QUICK ? 6 : 4,
  // Without the end of any test. Conditions have a limit of their own, far below (harness/eventually.ts).
  timeout: '4m',
  ...runnerSettings,
};
