// xDS with the real gRPC library for Go.

import { declareLibraryCases } from './library-cases.ts';

declareLibraryCases('go');
