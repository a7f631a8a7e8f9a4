// `service split`: sets, shows or removes the percentages of a service's traffic that its tags get.

import { isServing } from '../../registry/records/instances/instance.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import { type Split, splitProblem, type TagShare } from '../../registry/records/routing/split.ts';
import { partName, partsOf, tagOf } from '../../registry/resolve/split-parts.ts';
import { serviceOrAllOf, usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';
import { printChange, readShownRules } from './rules-output.ts';
import { changeRules, withGrantAdvice } from './rules-record.ts';
import { guardRemoval, guardSplit, readDivided } from './split-guard.ts';
import { watchSplit } from './split-watch.ts';

export const serviceSplit = defineVerb({
  name: 'service split',
  usage: 'NAME [TAG=PERCENT…] [flags]',
  summary: 'gives percentages of the traffic to a service to its tags, for a canary or a blue-green switch',
  details: [
    'The shares replace the whole split; without any, the command shows it. An instance belongs to the first',
    'listed tag that it has, and the others share the remainder. A share of 0 hides instances from the plain name.',
    "The name '*' stands for all services without a split of their own.",
  ].join('\n'),
  options: {
    remove: flag('remove the split, and keep the other rules'),
    force: flag('accept a share for a tag without an available instance, and a split that hides all instances'),
    watch: {
      kind: 'duration',
      default: undefined,
      minMs: 1_000,
      maxMs: 86_400_000,
      section: 'Flags',
      help: 'follow the proxied traffic for this time; unless every tag whose share was raised passes, put the earlier split back and exit with 1',
    },
  },
  onlyReads: ({ args, given }) => args.length === 1 && !given.has('remove'),
  async run({ args, values, session }) {
    if (/=[\d.]+%?$/.test(args[0] ?? '')) throw usageError('service split needs the name of the service first');
    const service = serviceOrAllOf(args.slice(0, 1), 'service split');
    const [name, split] = [policyName(service), splitOf(args.slice(1))];
    if (values.remove && split.length > 0) throw usageError('--remove takes no shares: it removes the whole split');
    const forMs = values.watch;
    if (forMs !== undefined && (split.length === 0 || name === everyService)) {
      throw usageError('--watch needs one service and its new shares, such as: web canary=5');
    }
    if (!values.remove && split.length === 0) return show(session, service);
    const guarded = { service, isForced: values.force };
    try {
      if (forMs !== undefined) {
        await watchSplit(session, { service, split, forMs, instances: await guardSplit(session, guarded, split) });
        return 0;
      }
      await (values.remove ? guardRemoval(session, guarded) : guardSplit(session, guarded, split));
      const patch = { split: values.remove ? undefined : split };
      await printChange(session, name, await changeRules(session, { name }, () => patch));
      return 0;
    } catch (error) {
      throw withGrantAdvice(error as Error, name);
    }
  },
});

function splitOf(words: readonly string[]): Split {
  const split = words.map(shareOf);
  const problem = splitProblem(split);
  if (problem !== undefined) throw usageError(problem);
  return split;
}

/** A tag may contain `=` itself: `version=2=5`. */
function shareOf(word: string): TagShare {
  const at = word.lastIndexOf('=');
  const number = word.slice(at + 1).replace(/%$/, '');
  if (at > 0 && /^-?\d+(\.\d+)?$/.test(number) && !/=\d+%?[, ]/.test(word)) {
    return { tag: word.slice(0, at), percent: Number(number) };
  }
  throw usageError(`${quoted(word)} is not a share: expected one TAG=PERCENT in each argument, such as canary=5`);
}

async function show(session: Session, service: string): Promise<number> {
  const name = policyName(service);
  const table = await readShownRules(session, name);
  const split = table.splitOf(name);
  if (split.length === 0 && session.printer.format !== 'json') {
    session.out.write(`${name} has no split\n`);
    return 0;
  }
  const tags = (await readDivided(session, service)).filter(isServing).map((instance) => tagOf(instance, split));
  const shares = partsOf(split).map((part) => ({ ...part, available: tags.filter((tag) => tag === part.tag).length }));
  const isInherited = split.length > 0 && table.own.get(name)?.split === undefined;
  const from = isInherited ? everyService : name;
  printService(session, {
    header: ['TAG', 'SHARE', 'AVAILABLE', 'FROM'],
    rows: shares.map(({ available, percent, tag }) => [partName(tag), `${percent} %`, String(available), from]),
    json: { service: name, isInherited, shares },
  });
  return 0;
}
