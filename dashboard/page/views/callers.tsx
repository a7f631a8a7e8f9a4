// The callers of one service. A caller is a host; one service is named only on evidence.

import type { CallerRow, ServiceCallers, UsageLimits } from '../../usage/usage-messages.ts';
import { linkTo } from '../browser/address.ts';
import { usePolled } from '../browser/polled.ts';
import { hello, nowMs } from '../browser/state.ts';
import { line } from '../model/shown-text.ts';
import { clockText } from '../model/time-text.ts';
import { demandText, limitsText, servicesText } from '../model/usage-text.ts';
import { Nothing, Unknown } from './notes.tsx';

const periodMs = 5_000;

export function Callers({ label }: { readonly label: string }) {
  const loaded = usePolled<ServiceCallers>(`data/callers/${encodeURIComponent(label)}`, periodMs);
  const { data } = loaded;
  const { first = [], total = 0 } = data?.callers ?? {};
  return (
    <>
      <h3>Callers</h3>
      <Unknown of={loaded} />
      {data !== undefined && total === 0 ? (
        <Nothing none="No host of this datacenter has reported a use." what="callers" />
      ) : null}
      {total === 0 ? null : (
        <ol class="callers" aria-label="Callers">
          {first.map((row, index) => (
            <Caller key={index} row={row} />
          ))}
        </ol>
      )}
      {total > first.length ? (
        <p class="note">
          {(total - first.length).toLocaleString('en')} more; <code>rollcall service callers</code> lists all.
        </p>
      ) : null}
      {data === undefined ? null : <Limits limits={data.limits} />}
      <p class="note">
        <a class="link" href={linkTo({ view: 'map', item: label })}>
          See on the map what depends on it
        </a>
      </p>
    </>
  );
}

function Caller({ row }: { readonly row: CallerRow }) {
  const { caller, host, hostServices, isSteady, lastMs, mayBeLater } = row;
  return (
    <li>
      <span>
        <b>
          <bdi>{line(caller?.service ?? host)}</bdi>
        </b>{' '}
        <small>
          <bdi>
            {caller === undefined
              ? `runs ${servicesText({ services: hostServices }, 4)}`
              : `on ${line(host)}, known by its ${caller.evidence}`}
          </bdi>
        </small>
      </span>
      <small>
        <bdi>{demandText(row)}</bdi>
      </small>
      <small class="number">
        {isSteady ? 'in use' : `${clockText(lastMs, nowMs.value)}${mayBeLater ? ' or later' : ''}`}
      </small>
    </li>
  );
}

export function Limits({ limits }: { readonly limits: UsageLimits }) {
  return (
    <ul class="note limits">
      {limitsText(limits, nowMs.value, hello.value?.isPartial).map((text) => (
        <li key={text}>
          <bdi>{text}</bdi>
        </li>
      ))}
    </ul>
  );
}
