// The traffic rules and the intention that apply to a service, in its details.

import type { IntentionDetails } from '../../dashboard/messages.ts';
import type { AppliedRule } from '../../registry/model/applied-rule.ts';
import { hello } from '../browser/state.ts';
import { line } from '../model/shown-text.ts';

export function Rules({ rules }: { readonly rules: readonly AppliedRule[] }) {
  return (
    <>
      <h3>Traffic rules</h3>
      <dl class="meta rules">
        {rules.map(({ isInherited, name, value }) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              <bdi>{line(value)}</bdi>
              {isInherited ? <small> for all services</small> : null}
            </dd>
          </div>
        ))}
      </dl>
    </>
  );
}

const modeTexts = { log: 'other callers are only reported', enforce: 'other callers are refused' } as const;

export function IntentionFacts({ intention }: { readonly intention: IntentionDetails | undefined }) {
  // ACLs may hide it.
  if (intention === undefined && hello.value?.isPartial) return null;
  return (
    <>
      <h3>Intention</h3>
      {intention === undefined ? (
        <p class="note">It has none, so everybody may call it.</p>
      ) : (
        <dl class="meta rules intention">
          <div>
            <dt>mode</dt>
            <dd>
              {intention.mode} <small>{modeTexts[intention.mode]}</small>
            </dd>
          </div>
          <div>
            <dt>allow</dt>
            <dd>
              <bdi>{intention.allow.map(line).join(', ') || 'nobody'}</bdi>
            </dd>
          </div>
        </dl>
      )}
    </>
  );
}
