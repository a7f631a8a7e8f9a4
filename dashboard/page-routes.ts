// The page of the dashboard over HTTP. It contains no data, so it is open to all.

import type { Context } from 'koa';
import type { Routes } from '../common/port/routes/routes.ts';
import { PageFiles } from './page-files.ts';

/**
 * Nothing from other origins, no inline script or style, no frames. Trusted types forbid turning
 * text into HTML, whatever the code does.
 */
const contentSecurityPolicy = [
  "default-src 'none'",
  ...['script-src', 'style-src', 'img-src', 'connect-src'].map((directive) => `${directive} 'self'`),
  ...['base-uri', 'form-action', 'frame-ancestors', 'trusted-types'].map((directive) => `${directive} 'none'`),
  "require-trusted-types-for 'script'",
].join('; ');

const pageHeaders = {
  'Content-Security-Policy': contentSecurityPolicy,
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Cache-Control': 'no-cache',
};

export function addPageRoutes(router: Routes): void {
  const files = new PageFiles();
  router.get('/ui', 'public', (context) => {
    if (context.path.endsWith('/')) return servePage(context, files, 'index.html');
    // Relative, so that it also works at another path of a reverse proxy.
    context.set('Location', 'ui/');
    context.status = 302;
    context.body = '';
    return undefined;
  });
  router.get('/ui/:file', 'public', (context) => servePage(context, files, context.params.file ?? ''));
}

async function servePage(context: Context, files: PageFiles, name: string): Promise<void> {
  if (!PageFiles.has(name)) return;
  const { type, plain, compressed, etag } = await files.get(name);
  context.set(pageHeaders);
  context.set('ETag', etag);
  context.vary('Accept-Encoding');
  context.type = type;
  context.status = 200;
  if (context.fresh) {
    context.status = 304;
    return;
  }
  const isCompressed = context.acceptsEncodings('gzip', 'identity') === 'gzip';
  if (isCompressed) context.set('Content-Encoding', 'gzip');
  context.body = isCompressed ? compressed : plain;
}
