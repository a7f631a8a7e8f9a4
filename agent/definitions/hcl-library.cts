// HashiCorp's parser of HCL 1, which Consul uses, compiled to JavaScript. This module is a file of
// its own in the program, so that only an agent with an HCL file pays for its memory. It is
// CommonJS, like the other modules that are loaded late.

module.exports = require('js-hcl-parser');
