// What ACLs let DNS answer. A query has no token, so the host's token for DNS counts for all clients.
// Answers are cached, so this also says when its rights have changed.

import type { Access } from '../../access/acl/access.ts';
import type { Holder, HostAcls } from '../../access/acl/host-acls.ts';
import { seesNothing } from '../../access/acl/sight.ts';
import type { DnsLack } from '../../registry/records/reports/reader-record.ts';

export class DnsRights {
  readonly close: () => void;
  readonly #acls: HostAcls;

  /** `onChange`: cached answers may be wrong now. */
  constructor(acls: HostAcls, onChange: (lack: DnsLack | undefined) => void) {
    this.#acls = acls;
    let known = 'off undefined';
    const review = (): void => {
      const holder = acls.isOn ? acls.peek('dns') : undefined;
      const { mode, rules } = acls.accessOf(holder);
      if (known === `${mode} ${rules?.digest}`) return;
      known = `${mode} ${rules?.digest}`;
      onChange(mode === 'off' || mode === 'unread' ? undefined : lackOf(holder));
    };
    this.close = acls.onChange(review);
    review();
  }

  /**
   * Undefined without ACLs. `queryToken`: the `Token` of the prepared query that is asked. `isReported`: a
   * client asks, so denials and the use of the host's token count.
   */
  current(queryToken = '', isReported = true): Access | undefined {
    const acls = this.#acls;
    if (!acls.isOn) return undefined;
    const ofHost = (): Holder | undefined => (isReported ? acls.holderOf(undefined, 'dns') : acls.peek('dns'));
    const holder = acls.isDelegating(queryToken) ? acls.holderWith(queryToken) : ofHost();
    const access = acls.accessOf(holder, isReported ? 'DNS' : undefined);
    // This reports an unknown token.
    if (access.mode !== 'unread') access.lack();
    return access;
  }
}

function lackOf(holder: Holder | undefined): DnsLack | undefined {
  if (holder === undefined) return 'lacksToken';
  return seesNothing(holder.rights) ? 'lacksRights' : undefined;
}
