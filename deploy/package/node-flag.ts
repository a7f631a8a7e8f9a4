// The flags with which the packages start their Node.js. The benchmark uses them too.

/**
 * Node.js 24 lets the space for new objects grow to 100 MB under load. With the limit of Node.js 20,
 * a process is 70 MB smaller and as fast. Only one flag fits into a `#!` line.
 */
export const nodeFlag = '--max-semi-space-size=16';

/**
 * For a core node. V8 would collect the whole heap whenever it has grown by a tenth, because it does not count
 * the time of its own threads. With thousands of hosts, that takes a fifth of the processor time.
 * With the first flag alone, it would collect a small heap every second, and puts would be a seventh slower.
 */
export const serverFlags: readonly string[] = ['--heap-growing-percent=30', '--initial-old-space-size=128'];

/**
 * For the roles that every machine runs; they come after `nodeFlag`. The first two keep a host 28 MB smaller under
 * load. The last saves 4 MB of code for functions that seldom run; those that run often are optimized as before.
 */
export const hostFlags: readonly string[] = ['--max-semi-space-size=4', '--heap-growing-percent=50', '--no-sparkplug'];

/**
 * For the guard and `virtual maintain`; they come after `nodeFlag`. The first two save 45 MB after changes of a large plan. The
 * last saves 8 MB, and lets the unit forbid memory that is both writable and executable.
 */
export const guardFlags: readonly string[] = ['--max-semi-space-size=1', '--optimize-for-size', '--jitless'];
