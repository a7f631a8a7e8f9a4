// The thread that password-thread.ts starts: computes one bcrypt hash, or compares one, for each
// request.

import { parentPort } from 'node:worker_threads';
import { compareSync, hashSync } from 'bcryptjs';
import { assert } from '../../common/runtime/assert.ts';

export type PasswordRequest =
  { readonly password: string; readonly cost: number } | { readonly password: string; readonly hashed: string };

/** The hash, or whether the password matches. */
export type PasswordReply = string | boolean;

assert(parentPort !== null, 'password-worker.ts runs as a worker thread');
const port = parentPort;

port.on('message', (request: PasswordRequest) => {
  const { password } = request;
  const reply: PasswordReply =
    'cost' in request ? hashSync(password, request.cost) : compareSync(password, request.hashed);
  port.postMessage(reply);
});
