// The token of a light client. The product's own `TokenKeeper` and `LoginPace` decide when it logs in,
// and this sends the recorded requests for them.

import { setTimeout as pause } from 'node:timers/promises';
import { LoginPace } from '../../../common/client/auth/login-pace.ts';
import { TokenKeeper } from '../../../common/client/auth/token-keeper.ts';
import { TokenUpkeep } from '../../../common/client/auth/token-upkeep.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { RangeResponse } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { decode } from '../../../common/wire/protobuf/codec.ts';
import { environment, password, user } from './access.ts';
import type { LightChannel } from './light-channel.ts';
import type { Step } from './script.ts';

/** A host's calls ask for the token again about so soon after a failure. */
const askAgainMs = 1_000;

export class LightLogin {
  readonly #channel: LightChannel;
  readonly #step: Step;
  readonly #pace: LoginPace;
  readonly #keeper: TokenKeeper;
  readonly #upkeep: TokenUpkeep;
  #done: Promise<void> | undefined;

  constructor(channel: LightChannel, start: readonly Step[]) {
    this.#channel = channel;
    this.#step = start.find(({ kind }) => kind === 'authenticate')!;
    const probe = start.find(({ kind }) => kind === 'probe')!;
    const range = () => this.#channel.ask(probe).then(() => RangeResponse.create());
    this.#pace = new LoginPace({ ...environment, service: { range } });
    const list = start.find(({ head }) => head.path === methods.memberList.path)!;
    this.#upkeep = new TokenUpkeep({ ...environment, show: (token) => channel.sendToAll(list, token) });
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
    this.#upkeep.close();
  }

  async #ask(): Promise<void> {
    while (!this.#channel.isClosed) {
      try {
        this.#upkeep.use((await this.#keeper.token())!);
        return;
      } catch (error) {
        this.#channel.failed(this.#step, messageOf(error));
        await pause(askAgainMs * (0.5 + Math.random()));
      }
    }
  }
}
