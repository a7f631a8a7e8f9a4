// xDS with the real gRPC library for Python.

import { declareLibraryCases } from './library-cases.ts';

declareLibraryCases('python');
