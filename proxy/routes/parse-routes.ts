// The content of a routes file: one route per line, in the form of --route; `#` starts a comment.
// Pure; routes-file.ts reads the file.

import { formatHostPort } from '../../common/config/host-port.ts';
import { parseRoute, type Route } from './route.ts';

/** Each route has a listening socket. */
const routesMax = 1_000;
/** The two numbers of a route, as templates write them: its port, and `max-connections`. */
const quotedNumber = /(^|:|max-connections=)(["'])(\d{1,9})\2/g;

export type ParsedRoutes = { readonly routes: readonly Route[] } | { readonly problem: string };

/** A problem names its line. `taken`: routes from --route, whose addresses are in use. */
export function parseRoutesFile(text: string, taken: readonly Route[] = []): ParsedRoutes {
  const addresses = new Set(taken.map(({ listen }) => formatHostPort(listen)));
  const routes: Route[] = [];
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    const content = line.replace(/(^|\s)#.*/, '').trim();
    if (content === '') continue;
    const parsed = parseRoute(content.replace(quotedNumber, '$1$3'));
    if ('problem' in parsed) {
      return { problem: `line ${index + 1}: ${parsed.problem}` };
    }
    const { route } = parsed;
    const address = formatHostPort(route.listen);
    if (route.listen.port !== 0 && addresses.has(address))
      return { problem: `line ${index + 1}: ${address} has two routes` };
    if (routes.length === routesMax) return { problem: `line ${index + 1}: more than ${routesMax} routes` };
    addresses.add(address);
    routes.push(route);
  }
  return { routes };
}
