// xDS with the real gRPC library for Node.js.

import { declareLibraryCases } from './library-cases.ts';

declareLibraryCases('node');
