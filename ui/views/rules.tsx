// The traffic rules that apply to a service, in its details.

import type { AppliedRule } from '../../registry/model/applied-rule.ts';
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
