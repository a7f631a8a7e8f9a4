// Several machines on one network, each a network namespace with an address of its own. They are
// removed with the test. Needs root and iproute2: declare tests with `withLan`.

import { execFileSync } from 'node:child_process';
import { execute, type Output, type Running, type Scope, spawnProgram } from './rollcall.ts';
import { isQuick, testUnless } from './tools.ts';

const ip = (...args: readonly string[]): Buffer => execFileSync('ip', args, { stdio: 'pipe' });

let made = 0;
/** By this prefix, the runner removes the namespaces of an interrupted run. */
export const nextName = (): string => `rollcall-test-${process.env.TEST_RUN ?? 0}-${process.pid}-${made++}`;

function missing(): string | undefined {
  if (isQuick) return 'only in the full run';
  const name = nextName();
  try {
    ip('netns', 'add', name);
    try {
      ip('-n', name, 'link', 'add', 'bridge', 'type', 'bridge');
    } finally {
      ip('netns', 'del', name);
    }
    return undefined;
  } catch {
    return 'needs network namespaces (root, iproute2)';
  }
}

export const lanIsMissing = missing();
export const withLan = testUnless(lanIsMissing);

export interface Machine {
  readonly address: string;
  /** Starts a program without waiting for anything. */
  start(argv: readonly string[], env?: Record<string, string>): Running;
  /** Runs a program to its end. */
  run(argv: readonly string[], env?: Record<string, string>): Promise<Output>;
  /** Pulls the cable: nobody hears of the machine any more, and it of nobody. */
  unplug(): void;
  plugIn(): void;
}

export class Lan {
  readonly #scope: Scope;
  readonly #switch = nextName();

  constructor(scope: Scope) {
    this.#scope = scope;
    this.#add(this.#switch);
    ip('-n', this.#switch, 'link', 'add', 'bridge', 'type', 'bridge');
    ip('-n', this.#switch, 'link', 'set', 'bridge', 'up');
  }

  #add(name: string): void {
    ip('netns', 'add', name);
    this.#scope.teardown(() => void ip('netns', 'del', name));
    ip('-n', name, 'link', 'set', 'lo', 'up');
  }

  /** `address` as `172.16.1.193`, in a network of 24 bits. */
  machine(address: string): Machine {
    const name = nextName();
    this.#add(name);
    const port = `p${address.slice(address.lastIndexOf('.') + 1)}`;
    ip('link', 'add', 'eth0', 'netns', name, 'type', 'veth', 'peer', 'name', port, 'netns', this.#switch);
    ip('-n', this.#switch, 'link', 'set', port, 'master', 'bridge', 'up');
    ip('-n', name, 'addr', 'add', `${address}/24`, 'dev', 'eth0');
    ip('-n', name, 'link', 'set', 'eth0', 'up');
    const inside = ['netns', 'exec', name];
    return {
      address,
      start: (argv, env) => spawnProgram(this.#scope, ['ip', ...inside, ...argv], env),
      run: (argv, env = {}) => execute('ip', [...inside, ...argv], { env }),
      unplug: () => void ip('-n', this.#switch, 'link', 'set', port, 'down'),
      plugIn: () => void ip('-n', this.#switch, 'link', 'set', port, 'up'),
    };
  }
}
