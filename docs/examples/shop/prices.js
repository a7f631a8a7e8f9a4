// The service `prices`. `rollcall run` registers it, and gives it PORT.

import { createServer } from 'node:http';

const server = createServer((_request, response) => response.end('4.20')).listen(process.env.PORT);
process.once('SIGTERM', () => server.close());
