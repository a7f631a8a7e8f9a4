// What `rollcall dev` prints when it is ready. A test runs each command that it suggests.

import type { RunningDev } from './dev-roles.ts';

/** `command` is how this executable was called: `bin/rollcall`. */
export function devGuide({ places, ready, sharedFrom }: RunningDev, command: string): string {
  const isUsual = places.server === '127.0.0.1:2379' && places.agent === '127.0.0.1:8500';
  const run = isUsual ? `${command} run` : `${command} run --endpoints ${places.server}`;
  const hello = `node -e 'http.createServer((_, res) => res.end("hello\\n")).listen(0)'`;
  const shared = [
    `Services that do not run here come from ${sharedFrom}.`,
    `Commands other than run also use that cluster. For this one, give them --endpoints ${places.server}.`,
  ];
  return [
    ...Array.from(ready, ([role, addresses]) => `ready: ${role}: ${addresses.join(', ')}`),
    ...(sharedFrom === undefined ? [] : ['', ...shared]),
    '',
    'In another terminal, run a service, and call it from another program:',
    `  ${run} --service hello --check http:/ -- ${hello} &`,
    `  ${run} --service caller --uses hello -- sh -c 'curl -s --retry 9 --retry-connrefused $HELLO_URL'`,
    '',
    ...(places.agent === undefined ? [] : [`The dashboard: http://${places.agent}/ui/`]),
    'Ctrl-C stops everything; the data stays.',
    '',
  ].join('\n');
}
