// Whose share of a limit a request uses. Programs on loopback have one address, so their token, their
// User-Agent and what they ask for tell them apart as well.
//
// Worked example: curl asks for /v1/kv/app/config/db without a token. Its holder is
// `address 127.0.0.1`, ``, `program curl`, `key app/`, `folder #b796`, `rest #7bdc`.

import type { Context } from 'koa';
import { peerNetwork } from '../../common/host/peer-network.ts';
import { onClientEnd } from '../../common/port/listener/half-open.ts';
import type { Holder } from '../../common/runtime/limits/fair-share.ts';
import { hiddenName, shownName } from '../../common/runtime/limits/holder-names.ts';
import { tokenIn } from './api-access.ts';
import type { Caller } from './caller.ts';
import { clientSignal } from './kv-answers.ts';
import type { CatalogPolls, LongPoll } from './long-polls.ts';

/** Routes below /v1/ that are followed by the name of a service. */
const serviceRoutes = /^(?:(?:health|catalog)\/(?:service|connect|checks|ingress)|agent\/service)$/;

/** The program that makes the request. */
export function clientOf({ req, state }: Pick<Context, 'req' | 'state'>): Holder {
  const secret = tokenIn(req.headers);
  const accessor = secret && (state.caller as Caller | undefined)?.holder?.token.id;
  return [
    shownName('address', peerNetwork(req.socket.remoteAddress)) || 'a Unix socket',
    accessor ? shownName('token', accessor) : hiddenName('token', secret),
    shownName('program', /^[\w.-]*/.exec(req.headers['user-agent'] ?? '')![0]),
  ];
}

/** The program, and what it asks for. */
export function askerOf(context: Pick<Context, 'path' | 'req' | 'state'>): Holder {
  return [...clientOf(context), ...subjectOf(context.path)];
}

/** The client of a long poll. */
export function waiterOf(context: Context): Pick<LongPoll, 'holder' | 'onClientEnd'> {
  return { holder: () => askerOf(context), onClientEnd: (listener) => onClientEnd(context.res, listener) };
}

/** Holds the request while its client has the current answer, for at most `waitMs`, or until it has left. */
export function holdRequest(polls: CatalogPolls, context: Context, poll: Pick<LongPoll, 'isKnown' | 'key' | 'waitMs'>) {
  return polls.wait({ ...poll, ...waiterOf(context), signal: clientSignal(context) });
}

function subjectOf(path: string): readonly string[] {
  const [, area = '', first = '', second, ...rest] = path.split('/').filter((segment) => segment !== '');
  const [kind, route] = [area.toLowerCase(), `${area}/${first}`.toLowerCase()];
  const last = hiddenName('rest', rest.join('/'));
  if (kind === 'kv') {
    const key = second === undefined ? first : `${first}/`;
    return [shownName('key', key || '/'), hiddenName(rest.length > 0 ? 'folder' : 'name', second), last];
  }
  if (serviceRoutes.test(route)) return [shownName('service', second), '', last];
  // The id of a query or a session gives rights.
  if (kind === 'query') return ['prepared queries', hiddenName('name', first), last];
  return [shownName('route', `/v1/${kind}`), hiddenName('name', `${first}/${second ?? ''}`), last];
}
