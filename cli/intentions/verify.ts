// `intention verify`: prints what the instances of a service do with a connection from this machine and user.

import { viaOf } from '../../network/intentions/review.ts';
import { placeText } from '../../registry/records/instances/instance.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { ExitError, exitCodes, failure } from '../exit-error.ts';
import { listed } from '../format/columns.ts';
import { followAlias } from '../reads/routing-read.ts';
import { printService } from '../service-output.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { limitNotes } from './entry-notes.ts';
import { serviceOf } from './input-checks.ts';
import { withRightsAdvice } from './intention-record.ts';
import { readFacts } from './standing.ts';
import { differs, isOpenQuestion, trialsMax, tryInstances } from './trials.ts';

export const intentionVerify = defineVerb({
  name: 'intention verify',
  usage: 'SERVICE',
  summary: 'tests whether each instance admits or refuses this machine and user as the intention says',
  details: `Tries up to ${trialsMax.inAll} TCP ports, ${trialsMax.atOnce} at a time. Exits with 1 if a result differs, or if nothing could be tested,\nand with 69 if only some TCP ports could be tested.`,
  options: noOptions,
  async run({ args, session }) {
    const service = labelOfService(await followAlias(session, serviceOf(args, 'intention verify')));
    const facts = await withRightsAdvice(() => readFacts(session, service));
    const [{ mode }, trials] = [facts.intention, await tryInstances(session, facts)];
    const notes = ['UDP is not tested', 'an instance that is down looks like one that refuses, and proves nothing'];
    if (mode === 'log') notes.unshift(`${service} is in the mode log, so everybody is expected to get in`);
    else notes.push(...limitNotes(facts).map((limit) => `${limit}, which is not tested`));
    const nodes = [...new Set(facts.instances.map(({ node }) => node))];
    const open = nodes.filter((node) => viaOf(facts.records, service, node) === undefined);
    if (open.length < nodes.length) {
      notes.push('only another machine can try the addresses outside --calls-via');
      if (open.length > 0) notes.push(`these hosts admit calls from any interface: ${listed(open)}`);
    }
    const rows = trials.map((it) => {
      const result = it.untested ? `not tested: ${it.untested}` : differs(it) ? 'DIFFERS' : 'ok';
      return [it.id, placeText(it), it.expected ?? '-', it.observed ?? '-', result];
    });
    const header = ['INSTANCE', 'ADDRESS', 'EXPECTED', 'OBSERVED', 'RESULT'];
    printService(session, { header, rows, json: { service, mode, trials, notes } });
    for (const note of notes) session.out.complain(`Note: ${note}`);
    if (trials.every(({ untested }) => untested)) throw failure(`no port of ${service} could be tested`);
    if (trials.some(differs))
      throw failure(`${service} does not do what its intention says; "rollcall intention show ${service}" may say why`);
    const untested = trials.filter(isOpenQuestion).length;
    if (untested === 0) return 0;
    throw new ExitError(
      exitCodes.unverified,
      `${untested} of the ${trials.length} ports of ${service} could not be tested`,
    );
  },
});
