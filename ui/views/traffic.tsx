// The live traffic of one service, for each instance. Proxies report it for as long as this asks.

import type { InstanceLoad, ServiceTraffic } from '../../dashboard/usage-messages.ts';
import { usePolled } from '../browser/polled.ts';
import { line } from '../model/shown-text.ts';
import { failedText, latencyText, trafficNote } from '../model/usage-text.ts';

const periodMs = 2_000;

export function Traffic({ label }: { readonly label: string }) {
  const { data, problem } = usePolled<ServiceTraffic>(`data/traffic/${encodeURIComponent(label)}`, periodMs);
  const obstacle = problem || data?.problem;
  const rows = obstacle ? [] : (data?.instances.first ?? []);
  return (
    <>
      <h3>Traffic</h3>
      {rows.length === 0 ? null : (
        <table class="traffic" aria-label="Traffic">
          <thead>
            <tr>
              <th scope="col">Instance</th>
              {['Requests/s', 'Errors', 'p50', 'p99'].map((title) => (
                <th key={title} scope="col" class="number">
                  {title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <TrafficLine key={`${row.datacenter} ${row.slot}`} row={row} />
            ))}
          </tbody>
        </table>
      )}
      <p class="note">{obstacle ? `Traffic cannot be shown: ${line(obstacle)}` : data ? trafficNote(data) : '…'}</p>
    </>
  );
}

function TrafficLine({ row }: { readonly row: InstanceLoad }) {
  const { datacenter, failed, id, node, p50Ms, p99Ms, perSecond } = row;
  return (
    <tr>
      <th scope="row">
        <bdi>{line(id)}</bdi>{' '}
        <small>
          <bdi>{line(datacenter === undefined ? node : `${node} in ${datacenter}`)}</bdi>
        </small>
      </th>
      <td class="number">{perSecond.toLocaleString('en')}</td>
      <td class={failed === 0 ? 'number' : 'number wrong'}>{failedText(row)}</td>
      <td class="number">{latencyText(p50Ms)}</td>
      <td class="number">{latencyText(p99Ms)}</td>
    </tr>
  );
}
