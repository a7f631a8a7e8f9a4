// An error response for the client: an HTTP status and one line of text, as in Consul.

import { FieldProblem } from '../common/consul/json-fields.ts';
import { FilterProblem } from '../common/consul/linear-pattern.ts';

export class Refusal extends Error {
  override readonly name = 'Refusal';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Other errors stay as they are. */
export function asRefusal(error: unknown): unknown {
  if (error instanceof FilterProblem) return new Refusal(400, `filter: ${error.message}`);
  return error instanceof FieldProblem ? new Refusal(400, `request body: ${error.message}`) : error;
}

/** Consul's words come first, because its clients look for them. */
export function unknownService(id: string): Refusal {
  return new Refusal(
    404,
    `Unknown service ID ${JSON.stringify(id)}: this agent has no service with this id (not name)`,
  );
}

export function unknownCheck(id: string): Refusal {
  return new Refusal(404, `Unknown check ID ${JSON.stringify(id)}: this agent has no check with this id (not name)`);
}
