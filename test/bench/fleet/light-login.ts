// The token of a light client. The product's own `TokenKeeper` and `LoginPace` decide when it logs in,
// and this sends the recorded requests for them.

import { setTimeout as pause } from 'node:timers/promises';
import { LoginPace } from '../../../common/client/login-pace.ts';
import { TokenKeeper } from '../../../common/client/token-keeper.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { RangeResponse } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { decode } from '../../../common/wire/protobuf/codec.ts';
import { environment, password, user } from './access.ts';
import type { StreamListener } from './light-connection.ts';
import type { Step } from './script.ts';

/** A host's calls ask for the token again about so soon after a failure. */
const askAgainMs = 1_000;

/** What a login needs from its channel. */
export interface LoginChannel {
  readonly isClosed: boolean;
  open(
    step: Step,
    listener: StreamListener,
  ): { readonly connection: { send(id: number, body: Buffer, isLast: boolean): void }; readonly id: number };
  failed(step: Step, text: string): void;
}

export class LightLogin {
  readonly #channel: LoginChannel;
  readonly #step: Step;
  readonly #pace: LoginPace;
  readonly #keeper: TokenKeeper;
  #done: Promise<void> | undefined;

  constructor(channel: LoginChannel, start: readonly Step[]) {
    this.#channel = channel;
    this.#step = start.find(({ kind }) => kind === 'authenticate')!;
    const probe = start.find(({ kind }) => kind === 'probe')!;
    const range = () => this.#channel.ask(probe).then(() => RangeResponse.create());
    this.#pace = new LoginPace({ ...environment, service: { range } });
    this.#keeper = new TokenKeeper({
      credentials: { user, password },
      authenticate: async () => decode(methods.authenticate.response, await this.#channel.ask(this.#step)),
      clock: environment.clock,
      pace: this.#pace,
    });
  }

  get token(): string | undefined {
    return this.#keeper.lastToken;
  }

  /** Resolves when there is a token, or the channel is closed. */
  done(): Promise<void> {
    this.#done ??= this.#ask().finally(() => {
      this.#done = undefined;
    });
    return this.#done;
  }

  refused(token: string): void {
    this.#keeper.refused(token);
    void this.done();
  }

  close(): void {
    this.#pace.close();
  }

  async #ask(): Promise<void> {
    while (!this.#channel.isClosed) {
      try {
        await this.#keeper.token();
        return;
      } catch (error) {
        this.#channel.failed(this.#step, messageOf(error));
        await pause(askAgainMs * (0.5 + Math.random()));
      }
    }
  }
}
