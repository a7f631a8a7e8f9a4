// Who is on one xDS stream: what its token may see, whose share of the limits it uses, and who is reported as the caller.

import { type Access, fullAccess } from '../../access/acl/access.ts';
import { type HostAcls, knownCallerOf } from '../../access/acl/host-acls.ts';
import type { Rules } from '../../access/acl/rights.ts';
import { limitsOf, reportHidden } from '../../access/acl/sight.ts';
import type { Holder } from '../../common/runtime/limits/fair-share.ts';
import { shownName } from '../../common/runtime/limits/holder-names.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { HostRegistry } from '../../registry/host-registry.ts';
import type { Node } from './generated/messages.ts';
import type { NameFeed } from './name-feeds.ts';

export interface StreamRightsOptions {
  readonly acls: HostAcls | undefined;
  readonly registry: Pick<HostRegistry, 'resolver' | 'usage'>;
}

export class StreamRights {
  readonly holder: Holder;
  readonly #options: StreamRightsOptions;
  readonly #secret: string | undefined;
  readonly #address: string;

  /** Envoy sends its token in a header, and gRPC's bootstrap file has it in the metadata of the node. */
  constructor({ metadata, peer }: Call, node: Node | undefined, options: StreamRightsOptions) {
    const ofNode = node?.metadata?.fields.find(({ key }) => key === 'token')?.value?.stringValue;
    this.#options = options;
    this.#secret = metadata.get('x-consul-token') || ofNode || undefined;
    this.#address = peer.slice(0, Math.max(0, peer.lastIndexOf(':'))).replace(/^\[|\]$/g, '');
    const accessor = this.#secret && options.acls?.holderOf(this.#secret)?.token.id;
    this.holder = [addressOf(peer), shownName('token', accessor), shownName('node', node?.id)];
  }

  /** False while the host has not read the ACLs that its cluster uses. The client then gets nothing. */
  get areKnown(): boolean {
    return this.#options.acls?.rules.knowledge !== 'missing';
  }

  /** Undefined if it may see everything. A token that was deleted may see nothing. */
  get limits(): Rules | undefined {
    return limitsOf(this.#access(), this.#options.registry.resolver.status.catalog);
  }

  /** Throws an ApiError if the token is unknown. */
  admit(): void {
    if (this.areKnown && this.#access().lack() !== undefined)
      throw new ApiError(Status.UNAUTHENTICATED, 'ACL not found');
  }

  /** Counts a use of the name, and has it reported if the token hides an instance. */
  use({ answer: { snapshot }, query }: NameFeed): void {
    const { acls, registry } = this.#options;
    if (snapshot === undefined || typeof query === 'string') return;
    const [access, { resolution }] = [this.#access(), snapshot];
    const { datacenter, whole } = resolution.tier;
    if (access.rules?.showsAll(datacenter) === false) reportHidden(whole, access, datacenter);
    // The default token of the host is that of all its clients.
    const caller = this.#secret === undefined ? undefined : knownCallerOf(acls?.holderOf(this.#secret));
    const { usage } = registry;
    usage
      ?.mark(usage.demands({ how: 'api', direct: 'xds', query, resolution, tag: query.tag, caller }))
      .set(this.#address);
  }

  #access(): Access {
    const { acls } = this.#options;
    return acls?.isOn ? acls.accessOf(acls.holderOf(this.#secret), 'xDS') : fullAccess;
  }
}
