// The members of the cluster: who leads, who lags, how full the stores are, and whether one more
// may fail.

import type { ClusterFacts, MemberFacts } from '../../../common/client/member-facts.ts';
import { cluster as facts } from '../browser/state.ts';
import { bytesText } from '../model/bytes-text.ts';
import { line } from '../model/shown-text.ts';
import { StateWord } from './marks.tsx';
import { Sites } from './sites.tsx';

export function Cluster() {
  const cluster = facts.value;
  if (cluster === undefined) return <p class="note">Asking the members…</p>;
  return (
    <section class="cluster" aria-label="Cluster">
      <p class="lead">{outlook(cluster)}</p>
      {cluster.alarms.map((alarm) => (
        <p key={alarm} class="note wrong">
          Alarm {line(alarm)}
        </p>
      ))}
      {cluster.problem === undefined ? null : <p class="note wrong">{line(cluster.problem)}</p>}
      <table>
        <thead>
          <tr>
            <th scope="col">Member</th>
            <th scope="col">Role</th>
            <th scope="col" class="number">
              Lag
            </th>
            <th scope="col">Space</th>
          </tr>
        </thead>
        <tbody>
          {byName(cluster.members).map((member) => (
            <Member key={member.id} member={member} />
          ))}
        </tbody>
      </table>
      <Sites />
    </section>
  );
}

function byName(members: readonly MemberFacts[]): readonly MemberFacts[] {
  return members.toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

function outlook({ members, spare, leader }: ClusterFacts): string {
  const silent = members.filter(({ role }) => role === 'silent').length;
  const answering =
    silent === 0 ? 'All members are reachable.' : `${silent} of ${members.length} members are unreachable.`;
  if (leader === '' || spare < 0) return `${answering} There is no leader: nothing can be registered or changed.`;
  if (members.length === 1) return 'One member. If it fails, nothing can be registered until it is back.';
  if (spare === 0) return `${answering} The cluster cannot lose another one.`;
  return `${answering} The cluster can lose ${spare === 1 ? 'one' : spare} and go on.`;
}

function Member({ member }: { readonly member: MemberFacts }) {
  const { name, id, role, lag, bytesInUse, quotaBytes = 0, url, problem } = member;
  return (
    <tr class={role}>
      <th scope="row">
        <bdi>{line(name || id)}</bdi>
        <small>{line(url)}</small>
      </th>
      <td>
        <StateWord
          state={role === 'silent' ? 'critical' : role === 'learner' ? 'draining' : 'passing'}
          word={role === 'silent' ? 'unreachable' : role}
        />
        {problem === undefined ? null : <span class="problem">{line(problem)}</span>}
      </td>
      <td class="number">{lag ?? ''}</td>
      <td>{bytesInUse === undefined ? null : <Space used={bytesInUse} quota={quotaBytes} />}</td>
    </tr>
  );
}

const barWidth = 72;
/** From this part on, it is time to act. */
const fullFrom = 0.8;

function Space({ used, quota }: { readonly used: number; readonly quota: number }) {
  if (quota === 0) return <span>{bytesText(used)}</span>;
  const part = Math.min(1, used / quota);
  return (
    <span class="space">
      <svg aria-hidden="true" width={barWidth} height="4" viewBox={`0 0 ${barWidth} 4`}>
        <rect width={barWidth} height="4" rx="2" />
        <rect class={part < fullFrom ? 'used' : 'full'} width={Math.max(2, barWidth * part)} height="4" rx="2" />
      </svg>
      {bytesText(used)} of {bytesText(quota)}
    </span>
  );
}
