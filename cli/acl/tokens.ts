// `acl tokens`: the tokens with their links and their last use, the oldest first. It shows no digest.

import { readLastUses } from '../../access/acl/acl-reads.ts';
import { isExpired } from '../../access/acl/acl-table.ts';
import { orExit } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { printService } from '../service-output.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { checkUsage, readTable } from './cluster-acls.ts';
import { linkNames, linksText } from './token-links.ts';

export const aclTokens = defineVerb({
  name: 'acl tokens',
  usage: '',
  summary: 'lists the tokens, with the day of their last use',
  details: 'Days are in UTC. Hosts record a use only while ACLs are logged or enforced.',
  options: noOptions,
  async run({ args, session }) {
    checkUsage(session, args);
    const [table, lastUses] = await Promise.all([readTable(session), orExit(readLastUses(session.client))]);
    const tokens = table
      .all('tokens')
      .toSorted((a, b) => a.createdMs - b.createdMs)
      .map((token) => ({
        accessor: token.id,
        description: token.description,
        ...linkNames(table, token),
        isImported: token.isImported === true,
        expiresMs: token.expiresMs ?? null,
        isExpired: isExpired(token, session.clock.wallMs()),
        lastUse: lastUses.get(token.id) ?? null,
      }));
    for (const id of table.unreadable('tokens')) session.out.complain(`unreadable: token ${id}`);
    printService(session, {
      header: ['ACCESSOR', 'DESCRIPTION', 'LINKS', 'EXPIRES', 'LAST USE'],
      rows: tokens.map((token) => [
        token.accessor,
        token.description || '-',
        linksText(token) || '-',
        token.isExpired ? 'expired' : timeText(token.expiresMs ?? undefined),
        token.lastUse ?? '-',
      ]),
      json: tokens,
    });
    return 0;
  },
});
