// Turns the failures of RocksDB and its binding into errors for the operator. Pure.

import { StartError } from '../../common/runtime/role.ts';
import { damageAdvice } from './damage-advice.ts';
import { DataDirectoryLocked, StoreCorrupted } from './key-value-store.ts';

/** The binding needs system libraries that slim container images and older systems lack. */
export function explainLoadFailure(error: unknown): Error {
  const reasons: string[] = [];
  for (let at = error; at instanceof Error; at = at.cause) reasons.push(at.message);
  const reason = reasons.join(': ');
  const missing = /Cannot find (?:module|package) '?(rollcall-store-[a-z0-9-]+)/.exec(reason)?.[1];
  if (missing !== undefined) {
    const advice = `npm install -g rollcall ${missing}`;
    return new StartError(`this installation has no store, which a core node needs; install it: ${advice}`);
  }
  const version = /version [`'](GLIBC(?:XX)?_[\d.]+)' not found/.exec(reason)?.[1];
  if (version !== undefined) {
    const advice = version.startsWith('GLIBCXX')
      ? 'use the archive rollcall-VERSION-linux-ARCH.tar.gz, which has its own libstdc++'
      : 'use the container image';
    return new StartError(
      `a core node needs glibc 2.34 and the libstdc++ of GCC 12 or newer, but this system lacks ${version}; ` +
        `${advice}: see docs/reference/packages.md`,
    );
  }
  return new Error(`the RocksDB binding cannot be loaded: ${reason}`, { cause: error });
}

/** RocksDB distinguishes kinds of failure only in the message text. */
export function explainOpenFailure(error: unknown, directory: string): Error {
  const message = messageOf(error);
  if (/lock hold by current process|While lock file/.test(message)) {
    return new DataDirectoryLocked(`${directory} is in use by another process (or by this one)`, { cause: error });
  }
  if (isCorruption(message)) return damaged(error, directory);
  return new Error(`the state store ${directory} cannot be opened: ${message}`, { cause: error });
}

export function explainReadFailure(error: unknown, directory: string): Error {
  const message = messageOf(error);
  return isCorruption(message)
    ? damaged(error, directory)
    : new Error(`the state store ${directory} cannot be read: ${message}`, { cause: error });
}

function damaged(cause: unknown, directory: string): Error {
  return new StoreCorrupted(`the state store ${directory} is damaged: ${messageOf(cause)}; ${damageAdvice}`, { cause });
}

function isCorruption(message: string): boolean {
  return /corrupt|checksum|mismatch|CURRENT file|MANIFEST|truncated|bad (block|magic|entry)/i.test(message);
}

/**
 * The binding wraps the reason: in the cause of a write error, in the first error of a read error's
 * list.
 */
export function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return messageOf(error.errors.find((each) => each !== undefined));
  if (error instanceof Error) return error.cause instanceof Error ? messageOf(error.cause) : error.message;
  return String(error);
}
