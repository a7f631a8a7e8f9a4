// The rows of the manual's table of clients whose programs must be built or downloaded: Go, Java, Python and Envoy.

import { declareTableRows } from './client-table.ts';

declareTableRows('every-client');
