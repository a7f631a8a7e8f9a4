// How a key has changed: its earlier values, who changed it on a dashboard, and the way to purge those values.

import { useEffect, useState } from 'preact/hooks';
import type { KeyDetails, KeyEdit, KeyValueText } from '../../../registry/kv/key-messages.ts';
import { wholeValue } from '../browser/key-requests.ts';
import { ask, askJson, problemText } from '../browser/server.ts';
import { nowMs } from '../browser/state.ts';
import { jsonLayout } from '../model/json-layout.ts';
import type { Content } from '../model/key-content.ts';
import { line } from '../model/shown-text.ts';
import { exactText } from '../model/time-text.ts';
import { Confirm } from './confirm.tsx';
import { KeyDiff } from './key-diff.tsx';
import { Alert } from './notes.tsx';

const timeoutMs = 30_000;

/** `changed by alice, 16:46:10` */
export function editText({ atMs, by, verb }: KeyEdit): string {
  return `${verb} by ${line(by)}, ${exactText(atMs, nowMs.value)}`;
}

/** Rollcall's own values are one line of JSON. All others are shown as they are. */
export function previewOf({ scope }: KeyDetails, { isText, value }: KeyValueText): string {
  return (scope === 'own' && isText ? jsonLayout(value) : undefined) ?? value;
}

interface KeyHistoryProps {
  readonly id: string;
  readonly details: KeyDetails;
  /** Reads `details` again. */
  readonly read: () => Promise<void>;
  /** Absent for a reader. */
  readonly putBack: ((version: KeyValueText) => void) | undefined;
}

export function KeyHistory({ details: latest, id, putBack, read }: KeyHistoryProps) {
  const [whole, setWhole] = useState<{ readonly of: KeyDetails; readonly details: KeyDetails } | undefined>(undefined);
  const [problem, setProblem] = useState('');
  const details = whole && valuesIn(whole.of) === valuesIn(latest) ? whole.details : latest;
  const { current, earlier, edits, hasMore, isCompacted, purgedMs } = details;
  if (earlier.length + edits.length === 0 && !isCompacted && purgedMs === undefined) return null;
  const attempt = (work: () => Promise<void>) => (): void => {
    setProblem('');
    work().catch((error: unknown) => setProblem(problemText(error)));
  };
  const showAll = attempt(async () => {
    const all = await askJson<KeyDetails>(`data/key?key=${id}&earlier=all`, AbortSignal.timeout(timeoutMs));
    setWhole({ of: latest, details: all });
  });
  const purge = attempt(async () => {
    await ask(`data/key/purge?key=${id}`, { method: 'POST', signal: AbortSignal.timeout(timeoutMs) }).finally(read);
  });
  const versions = current === undefined ? earlier : [current, ...earlier];
  return (
    <>
      <h3>History</h3>
      <ol class="history">
        {rowsOf(versions, details).map((row) => {
          if ('verb' in row)
            return (
              <li key={`edit ${row.revision}`}>
                Revision {row.revision} <small>{editText(row)}</small>
              </li>
            );
          const index = versions.indexOf(row);
          return (
            <li key={row.readAt} class="kept">
              <Step id={id} details={details} version={row} older={versions[index + 1]} isFirst={index === 0} />
              {putBack === undefined || row === current ? null : (
                <button type="button" aria-label={`Put back revision ${row.revision}`} onClick={() => putBack(row)}>
                  Put back…
                </button>
              )}
            </li>
          );
        })}
      </ol>
      {hasMore ? (
        <p class="buttons">
          <button type="button" onClick={showAll}>
            Show older values
          </button>
        </p>
      ) : purgedMs !== undefined ? (
        <p class="note">Earlier values were purged, {exactText(purgedMs, nowMs.value)}.</p>
      ) : isCompacted && details.scope !== 'own' ? (
        <p class="note">
          Older values are gone. A value is kept for 30 days if it was replaced on a dashboard, or below a prefix of{' '}
          <code>rollcall earlier-values keep</code>.
        </p>
      ) : null}
      {putBack === undefined || earlier.length === 0 ? null : <Purge purge={purge} />}
      <Alert text={problem} />
    </>
  );
}

function valuesIn({ current, earlier }: KeyDetails): string {
  return [current, ...earlier].map((version) => version?.readAt).join();
}

/** The values in their order, and between them the changes whose value is not there. */
function rowsOf(
  versions: readonly KeyValueText[],
  { edits, hasMore }: KeyDetails,
): readonly (KeyValueText | KeyEdit)[] {
  const bare = edits.filter((edit) => !versions.some(({ revision }) => revision === edit.revision));
  const rows = versions.flatMap((version) => [
    ...bare.splice(0, bare.findLastIndex(({ revision }) => revision > version.revision) + 1),
    version,
  ]);
  return hasMore ? rows : [...rows, ...bare];
}

function Purge({ purge }: { readonly purge: () => void }) {
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      {isAsking ? (
        <p class="note" role="alert">
          After a purge, no earlier value of this key can be shown or put back. Existing backups still have them, and
          etcd's API has the recent ones until the next compaction.
        </p>
      ) : null}
      <p class="buttons">
        <button type="button" onClick={() => setAsking(!isAsking)}>
          {isAsking ? 'Cancel' : 'Purge earlier values…'}
        </button>
        {isAsking ? (
          <Confirm look="final" onClick={purge}>
            Purge
          </Confirm>
        ) : null}
      </p>
    </>
  );
}

interface StepProps {
  readonly id: string;
  readonly details: KeyDetails;
  readonly version: KeyValueText;
  readonly older: KeyValueText | undefined;
}

function Step({ isFirst, ...step }: StepProps & { readonly isFirst: boolean }) {
  const { details, version } = step;
  const older = version.version > 1 ? step.older : undefined;
  // All lines of a long value would push the list out of sight.
  const [isOpen, setOpen] = useState(isFirst && details.earlier.length > 0 && (older !== undefined || !version.isCut));
  const edit = details.edits.find(({ revision }) => revision === version.revision);
  const end =
    version.keptMs === undefined ? 'not kept for 30 days' : `in use until ${exactText(version.keptMs, nowMs.value)}`;
  const facts = [edit && editText(edit), version !== details.current && details.scope !== 'own' && end];
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        Revision {version.revision} <small>{facts.filter(Boolean).join('; ')}</small>
      </summary>
      {!isOpen ? null : version.isCut || older?.isCut ? (
        <WholeDiff key={older?.readAt} {...step} older={older} />
      ) : (
        <KeyDiff before={older ? previewOf(details, older) : null} after={previewOf(details, version)} />
      )}
    </details>
  );
}

/** For values whose previews are cut. */
function WholeDiff({ id, older, version }: StepProps) {
  const [shown, setShown] = useState<readonly [Content, Content] | string>('Reading the values…');
  useEffect(() => {
    Promise.all([wholeValue(id, older), wholeValue(id, version)]).then(setShown, (error: unknown) =>
      setShown(problemText(error)),
    );
  }, []);
  return typeof shown === 'string' ? <p class="note">{line(shown)}</p> : <KeyDiff before={shown[0]} after={shown[1]} />;
}
