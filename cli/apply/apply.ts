// `apply`: makes the rules, splits, policies, intentions and aliases in the cluster those of some files. DESIGN.md has the rules.

import { type FileFinding, findingText } from '../../common/files/file-finding.ts';
import { ExitError, exitCodes, failure } from '../exit-error.ts';
import { firstLines } from '../format/first-lines.ts';
import { deployerOf, roleAdvice } from '../role-advice.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, durationFlag, flag, type Invocation, listFlag, type Verb } from '../verb.ts';
import { checkLatestCallers, confirmIntentions } from './intention-steps.ts';
import { placeIn, planOf, type ServicePlan } from './plan.ts';
import { at, checkPlans, type Objection } from './plan-checks.ts';
import { deniedChanges, writePlans } from './plan-writer.ts';
import { sectionOf } from './settings.ts';
import { readSettingsFiles } from './settings-files.ts';
import { readSettings } from './settings-reader.ts';
import { readStoredSettings } from './stored-settings.ts';

const options = {
  file: {
    ...listFlag('FILE|DIR|-', 'a YAML or JSON file, a directory of them, or - for standard input'),
    short: 'f',
    refusesEmpty: true,
  },
  'dry-run': flag('print the differences, and change nothing'),
  'exit-code': flag('with --dry-run: exit with 1 if there are differences'),
  'detailed-exit-code': flag('with --dry-run: exit with 2 if there are differences, and with 1 after any error'),
  prune: flag('also remove all sections and services that the files do not have'),
  force: flag('override the safety checks of splits, intentions and aliases'),
  timeout: durationFlag('10s', 'how long to wait for the hosts to confirm an intention'),
} as const;

/** The exit code, as with `terraform plan -detailed-exitcode`. */
const differs = 2;
const unchanged = 'nothing has changed';

export const apply: Verb = defineVerb({
  name: 'apply',
  usage: '-f FILE|DIR|- [flags]',
  summary: 'sets rules, splits, policies, intentions and aliases from files',
  details: [
    'A section in a file replaces the stored one. Other sections and services stay, unless you give --prune.',
    '"rollcall export" prints such a file, and "rollcall validate" checks one without a cluster.',
  ].join('\n'),
  options,
  async run(invocation) {
    const { args, session, values } = invocation;
    const paths = [...values.file, ...args];
    if (paths.length === 0) throw usageError('apply needs -f with a file, a directory, or - for standard input');
    if (values.exitCode && !values.dryRun) throw usageError('--exit-code needs --dry-run');
    if (values.detailedExitCode && (!values.dryRun || values.exitCode))
      throw usageError('--detailed-exit-code needs --dry-run, and takes the place of --exit-code');
    const report = new Report(session, values.force);
    try {
      return await applyFiles(invocation, paths, report);
    } finally {
      report.end(values.dryRun);
    }
  },
});

async function applyFiles(
  { session, values }: Invocation<typeof options>,
  paths: string[],
  report: Report,
): Promise<number> {
  const { emptyFiles, findings, services: wanted } = readSettings(await readSettingsFiles(paths, session.input));
  report.judge(findings, unchanged);
  const stored = await readStoredSettings(session).catch((error: Error) => {
    throw Object.assign(error, { message: `${error.message}; ${unchanged}` });
  });
  const input = { wanted, stored, nowMs: session.clock.wallMs() };
  const all = planOf({ ...input, prunes: values.prune });
  const plans = all.filter(({ changes }) => changes.length > 0);
  if (values.prune && emptyFiles.length > 0 && textOf(all) !== textOf(planOf({ ...input, prunes: false })))
    throw failure(`${emptyFiles[0]} has no service, and an empty file never prunes; ${unchanged}`);
  const confirm = async (): Promise<void> =>
    report.judge(
      await confirmIntentions(session, all, values.timeout),
      'all changes are stored, but not all have taken effect; run this again to wait once more',
    );
  if (plans.length === 0) {
    report.say('no differences');
    if (!values.dryRun) await confirm();
    return 0;
  }
  if (values.dryRun) for (const plan of plans) report.show(plan);
  const denials = (await deniedChanges(session, plans)).flatMap(({ change: { kind }, plan }) => {
    const place = kind === 'rules' ? placeIn(plan, kind, 'split') : placeIn(plan, sectionOf(kind));
    return at(place, values.dryRun ? 'warning' : 'error', [
      `permission denied; ${roleAdvice(deployerOf(plan.service))}`,
    ]);
  });
  report.judge([...denials, ...(await checkPlans(session, all))], unchanged);
  if (values.dryRun) {
    report.say(`${counted(plans)} would change`);
    return values.detailedExitCode ? differs : values.exitCode ? exitCodes.error : 0;
  }
  const written: ServicePlan[] = [];
  try {
    if (!values.force) report.judge(await checkLatestCallers(session, plans, values.timeout), unchanged);
    const onWritten = (plan: ServicePlan): void => report.show(written[written.push(plan) - 1]!);
    await writePlans(session, plans, { why: `apply ${paths.join(' ')}`, onWritten });
  } catch (error) {
    if (!(error instanceof ExitError) || error.message.includes(unchanged)) throw error;
    const advice = `${written.length} of ${counted(plans)} are known to be stored; compare with --dry-run, and run this again`;
    throw new ExitError(error.exitCode, `${error.message}; ${advice}`, { cause: error.cause });
  }
  report.say(`${counted(plans)} changed`);
  await confirm();
  return 0;
}

/** Prints text as the run goes on, or one JSON object at its end. */
class Report {
  readonly #session: Session;
  readonly #isForced: boolean;
  readonly #changes: object[] = [];
  readonly #problems: FileFinding[] = [];

  constructor(session: Session, isForced: boolean) {
    this.#session = session;
    this.#isForced = isForced;
  }

  say(line: string): void {
    if (this.#session.printer.format !== 'json') this.#session.out.write(`${line}\n`);
  }

  show({ after, changes, service, stored }: ServicePlan): void {
    for (const { kind, text } of changes) {
      this.#changes.push({ service, kind, text, before: stored.records[kind] ?? null, after: after[kind] ?? null });
      this.say(`${kind} of ${service}: ${text}`);
    }
  }

  /** Throws if there is an error among them. */
  judge(objections: readonly Objection[], outcome: string): void {
    const refusal = this.#isForced ? 'warning' : 'error';
    const findings = objections.map(
      (it): FileFinding => ({ ...it, severity: it.severity === 'refusal' ? refusal : it.severity }),
    );
    const [warnings, errors] = ['warning', 'error'].map((severity) =>
      findings.filter((it) => it.severity === severity),
    );
    for (const finding of findings) this.#problems.push(finding);
    for (const line of [warnings!, errors!].flatMap((each) => firstLines(each.map(findingText))))
      this.#session.out.complain(line);
    if (errors!.length === 0) return;
    const mayForce = outcome === unchanged && objections.every(({ severity }) => severity !== 'error');
    throw failure(`${outcome}${mayForce ? ', and --force overrides these checks' : ''}`);
  }

  end(isDryRun: boolean): void {
    const { out, printer } = this.#session;
    const json = { isDryRun, changes: this.#changes, problems: this.#problems };
    if (printer.format === 'json') out.write(`${JSON.stringify(json)}\n`);
  }
}

function textOf(plans: readonly ServicePlan[]): string {
  return JSON.stringify(plans.flatMap(({ changes }) => changes.map(({ key, text }) => [key, text])).sort());
}

function counted({ length }: readonly ServicePlan[]): string {
  return `${length} ${length === 1 ? 'service' : 'services'}`;
}
