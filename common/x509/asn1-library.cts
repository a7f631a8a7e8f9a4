// The structures of X.509, and their codec. This module is a file of its own in the program, so that only a process
// that issues or examines certificates pays its 3 MB.

module.exports = { ...require('@peculiar/asn1-x509'), ...require('@peculiar/asn1-schema') };
