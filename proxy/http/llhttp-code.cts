// The WebAssembly code of llhttp, as a buffer. This module is a file of its own in the program: an
// `import` of it would be bundled with a getter for each byte, which takes 20 MB.

module.exports = require('undici/lib/llhttp/llhttp-wasm.js');
