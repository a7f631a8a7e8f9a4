// fast-check with a fixed seed, so that a property passes or fails in every run alike. To look for
// new failures, set ROLLCALL_TEST_SEED to another integer.

import * as fc from 'fast-check';

const given = process.env.ROLLCALL_TEST_SEED ?? '1';
if (!/^-?\d{1,10}$/.test(given)) throw new Error(`ROLLCALL_TEST_SEED must be an integer, not "${given}"`);
fc.configureGlobal({ seed: Number(given) });

export default fc;
