// A client of which some calls do more than before. Pure.

import type { Service } from '../wire/api/generated/service.ts';

/** Getters of the client go on working, which they would not after a spread. */
export function withCalls<Client extends Service>(client: Client, calls: Partial<Service>): Client {
  return Object.assign(Object.defineProperties({}, Object.getOwnPropertyDescriptors(client)) as Client, calls);
}
