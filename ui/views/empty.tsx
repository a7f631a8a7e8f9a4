// What a newcomer sees before anything is registered: how to register something.

import { flags } from '../browser/state.ts';
import { Command } from './command.tsx';

export function Empty() {
  return (
    <section class="empty" aria-label="How to begin">
      <p>Register a process for as long as it runs:</p>
      <Command text={`rollcall run${flags.value} --service web --port 8000 -- python3 -m http.server 8000`} />
      <p>Or write a key; its value says where the service is:</p>
      <Command text={`rollcall put /rollcall/services/web/web-1 127.0.0.1:8080${flags.value}`} />
    </section>
  );
}
