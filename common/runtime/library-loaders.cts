// The functions of late-libraries.ts. This file is CommonJS, because the bundler defers a module
// without making a file of it only for `require`.

module.exports = {
  dns2: () => require('dns2'),
  http2: () => require('node:http2'),
  momoa: () => require('@humanwhocodes/momoa'),
  re2js: () => require('re2js'),
  ws: () => require('ws'),
  yaml: () => require('yaml'),
};
