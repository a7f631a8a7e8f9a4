// Libraries that many processes never use. Each runs, and builds its classes and tables, at the first
// call of its function here. The bundle has their text in a file that is read at the start, so that
// call is synchronous, needs no file descriptor, and works after an upgrade has replaced the files.
// The other files of a host import only the types of these libraries.

import loaders from './library-loaders.cts';

export const lateLibraries = loaders as {
  dns2(): typeof import('dns2');
  http2(): typeof import('node:http2');
  momoa(): typeof import('@humanwhocodes/momoa');
  re2js(): typeof import('re2js');
  ws(): typeof import('ws');
  yaml(): typeof import('yaml');
};
