// `access list`: the credentials of one person or machine, or of all. credentials.ts finds them.

import { printableLine } from '../../common/printable-text.ts';
import { badArgs } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { printService } from '../service-output.ts';
import { defineVerb, noOptions, type Verb } from '../verb.ts';
import { readCredentials } from './credentials.ts';

export const accessList: Verb = defineVerb({
  name: 'access list',
  usage: '[NAME]',
  summary: 'lists the users, links, sessions, tokens and joined machines of one person or machine, or of all',
  details:
    'An ACL token is listed if its description or a node identity has the name. Only a host knows the tokens in its\n' +
    "--http-token-file, and those of its workloads' logins.",
  options: noOptions,
  async run({ args, session }) {
    if (args.length > 1 || args[0] === '') throw badArgs('access list takes one name, or none');
    const all = await readCredentials(session, args[0]);
    printService(session, {
      header: ['HOLDER', 'KIND', 'ID', 'RIGHTS', 'EXPIRES'],
      rows: all.map(({ expires, holder, id, kind, rights }) =>
        [holder, kind, id, rights.join(), expires ? timeText(expires) : 'never'].map(
          (cell) => printableLine(cell) || '-',
        ),
      ),
      json: all.map(({ end: _, ...shown }) => shown),
    });
    return 0;
  },
});
