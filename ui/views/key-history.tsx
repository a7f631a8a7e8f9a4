// How a key has changed: the values that the store still has, and who changed it on a dashboard.

import type { KeyDetails, KeyEdit, KeyValueText } from '../../dashboard/key-messages.ts';
import { nowMs } from '../browser/state.ts';
import { jsonLayout } from '../model/json-layout.ts';
import { line } from '../model/shown-text.ts';
import { exactText } from '../model/time-text.ts';
import { KeyDiff } from './key-diff.tsx';

/** `changed by alice, 16:46:10` */
export function editText({ atMs, by, verb }: KeyEdit): string {
  return `${verb} by ${line(by)}, ${exactText(atMs, nowMs.value)}`;
}

/** Rollcall's own values are one line of JSON. All others are shown as they are. */
export function previewOf({ scope }: KeyDetails, { isText, value }: KeyValueText): string {
  return (scope === 'own' && isText ? jsonLayout(value) : undefined) ?? value;
}

interface KeyHistoryProps {
  readonly details: KeyDetails;
  /** Absent for a reader. */
  readonly putBack: ((version: KeyValueText) => void) | undefined;
}

export function KeyHistory({ details, putBack }: KeyHistoryProps) {
  const { current, earlier, edits, isCompacted } = details;
  if (earlier.length + edits.length === 0 && !isCompacted) return null;
  const versions = current === undefined ? earlier : [current, ...earlier];
  const revisions = [...new Set([...versions, ...edits].map(({ revision }) => revision))].sort((a, b) => b - a);
  return (
    <>
      <h3>History</h3>
      <ol class="history">
        {revisions.map((revision) => {
          const edit = edits.find((each) => each.revision === revision);
          const index = versions.findIndex((each) => each.revision === revision);
          const version = versions[index];
          const title = (
            <>
              Revision {revision} <small>{edit === undefined ? '' : editText(edit)}</small>
            </>
          );
          if (version === undefined) return <li key={revision}>{title}</li>;
          return (
            <li key={revision} class="kept">
              <details open={index === 0 && earlier.length > 0}>
                <summary>{title}</summary>
                <Step details={details} version={version} older={versions[index + 1]} />
              </details>
              {putBack === undefined || version === current ? null : (
                <button type="button" aria-label={`Put back revision ${revision}`} onClick={() => putBack(version)}>
                  Put back…
                </button>
              )}
            </li>
          );
        })}
      </ol>
      {isCompacted ? (
        <p class="note">
          Older values are gone. By default, the store keeps a value for one to two hours after it was replaced (
          <code>--auto-compaction-retention</code>). A backup has no older values.
        </p>
      ) : null}
    </>
  );
}

interface StepProps {
  readonly details: KeyDetails;
  readonly version: KeyValueText;
  readonly older: KeyValueText | undefined;
}

function Step({ details, older, version }: StepProps) {
  const before = version.version > 1 ? older : undefined;
  if (version.isCut || before?.isCut) return <p class="note">The value is too long to compare here.</p>;
  return <KeyDiff before={before ? previewOf(details, before) : null} after={previewOf(details, version)} />;
}
