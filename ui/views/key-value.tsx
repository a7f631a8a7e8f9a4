// One key: its value, its lease, and how it changed.

import type { KeyDetails, KeyValueText, LeaseDetails } from '../../dashboard/key-messages.ts';
import { bytesText } from '../model/bytes-text.ts';
import { jsonLayout } from '../model/json-layout.ts';
import { lineDiff } from '../model/line-diff.ts';
import { line, lines } from '../model/shown-text.ts';

export function KeyValue({ details }: { readonly details: KeyDetails }) {
  const { name, version, revision, createRevision, bytes, lease, earlier } = details;
  return (
    <article>
      <h2>
        <bdi>{line(name)}</bdi>
      </h2>
      <dl class="facts">
        <div>
          <dt>Written</dt>
          <dd>{version === 1 ? 'once' : `${version} times`}</dd>
        </div>
        <div>
          <dt>Revision</dt>
          <dd>{revision === createRevision ? revision : `${revision}, created at ${createRevision}`}</dd>
        </div>
        <div>
          <dt>Size</dt>
          <dd>{bytesText(bytes)}</dd>
        </div>
        <div>
          <dt>Lease</dt>
          <dd>{lease === undefined ? 'none' : leaseText(lease)}</dd>
        </div>
      </dl>
      <pre class="output">{textOf(details)}</pre>
      {lease === undefined || lease.keys.length < 2 ? null : <LeaseKeys lease={lease} />}
      {earlier.length === 0 ? null : <History versions={[details, ...earlier]} />}
    </article>
  );
}

function leaseText({ id, ttl, grantedTtl }: LeaseDetails): string {
  return ttl === undefined ? id : `${id}, ${ttl} of ${grantedTtl} s left`;
}

function textOf({ value, isText, bytes }: KeyValueText): string {
  const text = isText ? (jsonLayout(value) ?? value) : value;
  const isCut = isText && new TextEncoder().encode(value).length < bytes;
  return `${lines(text)}${isCut ? `\n… (${bytesText(bytes)} in all)` : ''}`;
}

function LeaseKeys({ lease }: { readonly lease: LeaseDetails }) {
  return (
    <details>
      <summary>{lease.keysTotal} keys end with this lease</summary>
      <ul>
        {lease.keys.map((key) => (
          <li key={key}>
            <code>{line(key)}</code>
          </li>
        ))}
      </ul>
    </details>
  );
}

const signs = { same: ' ', added: '+', removed: '−' } as const;

function History({ versions }: { readonly versions: readonly KeyValueText[] }) {
  return (
    <>
      <h3>History</h3>
      <ol class="history">
        {versions.slice(0, -1).map((version, index) => (
          <li key={version.revision}>
            <details open={index === 0}>
              <summary>Revision {version.revision}</summary>
              <pre class="output diff">
                {lineDiff(textOf(versions[index + 1]!), textOf(version))
                  .filter(({ kind }) => kind !== 'same')
                  .map(({ kind, text }, place) => (
                    <span key={place} class={kind}>{`${signs[kind]} ${text}\n`}</span>
                  ))}
              </pre>
            </details>
          </li>
        ))}
      </ol>
    </>
  );
}
