// The ports that a DNS responder returns for a service, asked as any client does.

import type { SrvRecord } from 'node:dns';
import { dnsClient } from '../harness/dns-client.ts';

export class DnsAnswers {
  readonly #resolver;

  constructor(port: number) {
    this.#resolver = dnsClient(port, { timeout: 2_000, tries: 3 });
  }

  /** Sorted; empty if the service does not exist. */
  async ports(service: string): Promise<readonly number[]> {
    const records = await this.#resolver
      .resolveSrv(`_${service}._tcp.service.rollcall.internal`)
      .catch((error: NodeJS.ErrnoException): SrvRecord[] => {
        if (error.code === 'ENOTFOUND' || error.code === 'ENODATA') return [];
        throw error;
      });
    return records.map(({ port }) => port).toSorted((a, b) => a - b);
  }
}
