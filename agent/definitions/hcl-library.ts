// HashiCorp's parser of HCL 1, which Consul uses, compiled to JavaScript. This module is a file of
// its own in the program, so that only an agent with an HCL file pays for its memory.

// @ts-expect-error: the package has no types.
import library from 'js-hcl-parser';

/** Returns JSON, or a message that begins with "unable to". May throw. */
export const parse: (text: string) => string = library.parse;
