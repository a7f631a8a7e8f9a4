// The flag with which the packages start their Node.js. The benchmark uses it too.

/**
 * Node.js 24 lets the space for new objects grow to 100 MB under load. With the limit of Node.js 20,
 * a process is 70 MB smaller and as fast. Only one flag fits into a `#!` line.
 */
export const nodeFlag = '--max-semi-space-size=16';
