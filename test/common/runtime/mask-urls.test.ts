import test from 'ava';
import { maskUrl, maskUrls } from '../../../common/runtime/mask-urls.ts';
import fc from '../../harness/fast-check.ts';

test('a URL loses its user, password, query values and fragment', (t) => {
  t.is(maskUrl('http://ann:pw@host/a?token=t&b'), 'http://***@host/a?token=***&***');
  t.is(maskUrl('https://p@ss@host:8443'), 'https://***@host:8443');
  t.is(maskUrl('/search?q=two words&api_key=k'), '/search?q=***&api_key=***');
  t.is(maskUrl('http://host/#access_token=t'), 'http://host/#***');
});

test('a URL without secrets stays as it is', (t) => {
  for (const url of ['http://host:80/@ann/a', '/a/b', '/a?', 'host:443', '*', '']) t.is(maskUrl(url), url);
});

test('a text keeps everything but the secrets of its URLs', (t) => {
  t.is(maskUrls('GET http://a:b@c/d?e=f: refused. Is it up?'), 'GET http://***@c/d?e=***: refused. Is it up?');
  t.is(maskUrls('Get "/health?key=k": EOF (ann@example.org)'), 'Get "/health?key=***": EOF (ann@example.org)');
});

test('no secret survives, and masking again changes nothing', async (t) => {
  const secret = fc.string({ maxLength: 12 }).map((text) => `S3CRET${encodeURIComponent(text)}S3CRET`);
  const property = fc.property(secret, secret, fc.constantFrom('', 'url=', '("'), (password, value, before) => {
    const masked = maskUrls(`failed: ${before}https://ann:${password}@host/path?a=${value}&${value}, twice`);
    t.false(masked.includes('S3CRET'), masked);
    t.is(maskUrls(masked), masked);
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});
