// xDS with the real gRPC library for Java.

import { declareLibraryCases } from './library-cases.ts';

declareLibraryCases('java');
