// Plays a conversation over loopback sockets, on a simulated clock of its own. The clock races while
// a side pauses and the sockets are quiet. Otherwise it is no faster than real time, so that the
// proxy does not take the work of the kernel for a long silence.

import type { AddressInfo } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { nextEvent } from '../../harness/next-event.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import type { Conversation } from './conversation.ts';
import { type Address, type Outcome, Player, type Stage } from './player.ts';
import { startProxy } from './proxied.ts';

/** A probe that starts in one step reaches the server before the next. Without a proxy, any step will do. */
const stepMs = { virtual: 500, direct: 60_000 } as const;
const slowStepMs = 2;
/** Turns of the event loop in which an event on one socket causes those on the others. */
const quietTurnsMin = 4;

export class SimulatedStage implements Stage {
  readonly noLoss = Promise.resolve();
  /** When the server got its empty connections. */
  readonly probesAtMs: number[] = [];
  readonly #clock = new SimulatedClock();
  #pauses = 0;
  #quietTurns = 0;

  /** A stage plays only once. */
  async play(conversation: Conversation, way: 'direct' | 'virtual'): Promise<Outcome> {
    const player = new Player(conversation, this);
    await nextEvent(player.server.listen(0, '127.0.0.1'), 'listening');
    const instance: Address = { host: '127.0.0.1', port: (player.server.address() as AddressInfo).port };
    const proxy = way === 'virtual' ? await startProxy(instance, this.#clock) : undefined;
    let isOver = false;
    const outcome = player.play(proxy?.address ?? instance).finally(() => {
      isOver = true;
    });
    while (!isOver) {
      if (this.#pauses > 0 && !proxy?.isConnecting()) {
        if (++this.#quietTurns > quietTurnsMin) this.#clock.advance(stepMs[way]);
        await setImmediate();
      } else {
        this.#clock.advance(slowStepMs);
        await setTimeout(slowStepMs);
      }
    }
    await proxy?.close();
    return outcome;
  }

  async pause(ms: number): Promise<void> {
    this.#pauses++;
    await new Promise<void>((resolve) => this.#clock.after(ms, resolve));
    this.#pauses--;
  }

  moved(): void {
    this.#quietTurns = 0;
  }

  probed(): void {
    this.probesAtMs.push(this.#clock.monotonicMs());
  }
}
