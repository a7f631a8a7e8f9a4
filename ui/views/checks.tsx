// What the steps of an instance leave out of its checks: their notes, and output of several lines.
// The registry has only one line from an agent, so the page of that agent asks it for the rest.

import { useEffect, useMemo } from 'preact/hooks';
import type { InstanceDetails } from '../../dashboard/messages.ts';
import { Loader } from '../browser/loaded.ts';
import { hello } from '../browser/state.ts';
import { line, lines } from '../model/shown-text.ts';

/** The answer of `/v1/agent/checks`, by the id of the check. */
type AgentChecks = Readonly<Record<string, { readonly Output: string }>>;

export function Checks({
  instance: { id, node, checks, isPermanent, origin },
}: {
  readonly instance: InstanceDetails;
}) {
  const loader = useMemo(() => new Loader<AgentChecks>(), []);
  const isOwn = hello.value?.role === 'agent' && hello.value.name === node;
  const outputs = checks.map(({ output }) => output).join('');
  useEffect(() => {
    const filter = encodeURIComponent(`ServiceID == ${JSON.stringify(id)}`);
    loader.load(isOwn && outputs !== '' ? `../v1/agent/checks?filter=${filter}` : '');
  }, [id, isOwn, outputs]);
  const known = loader.state.value.data ?? {};
  const shown = checks.flatMap((check) => {
    // The API puts the id of the service before that of a check from a file.
    const whole = (known[check.id] ?? known[`service:${id}:${check.id}`])?.Output ?? check.output;
    const output = check.output !== '' && whole.trim().includes('\n') ? whole.trim() : '';
    return output === '' && check.notes === '' ? [] : [{ ...check, output }];
  });
  const isElsewhere = !isOwn && !isPermanent && origin === undefined && node !== '' && outputs !== '';
  if (shown.length === 0 && !isElsewhere) return null;
  return (
    <dl class="meta checks">
      {shown.map((check) => (
        <div key={check.id}>
          <dt title={line(check.id)}>
            <bdi>{check.id === `service:${id}` ? 'Check' : line(check.id)}</bdi>
          </dt>
          <dd>
            <bdi>{lines(check.notes)}</bdi>
            {check.output === '' ? null : <pre>{lines(check.output)}</pre>}
          </dd>
        </div>
      ))}
      {isElsewhere ? (
        <div>
          <dt>Output</dt>
          <dd>
            The page of the host <bdi>{line(node)}</bdi> has the whole output.
          </dd>
        </div>
      ) : null}
    </dl>
  );
}
