// Consul's /v1/agent/metrics. Its JSON has only figures with Consul's names; Prometheus also gets all of /metrics.

import { toRead } from '../../access/acl/rights.ts';
import { reads } from '../../access/acl/route-needs.ts';
import type { Audience } from '../../common/metrics/hidden-services.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { AgentControl } from '../requests/agent-control.ts';
import { answerJson } from '../requests/kv-answers.ts';
import { first } from '../requests/read-query.ts';
import type { ConsulFigures } from './consul-figures.ts';

/** What Prometheus sends in `Accept`. */
const scrapeTypes = /application\/openmetrics-text|text\/plain; ?version=/i;

export interface MetricsRouteOptions {
  readonly figures: ConsulFigures;
  readonly control: Pick<AgentControl, 'metricsText' | 'self'>;
  readonly audience: Audience;
}

export function addMetricsRoute(router: Routes, { audience, control, figures }: MetricsRouteOptions): void {
  router.get(
    '/v1/agent/metrics',
    reads(() => [toRead('agent', control.self().node)]),
    async (context) => {
      if (first(context.query.format) !== 'prometheus' && !scrapeTypes.test(context.get('Accept'))) {
        answerJson(context, figures.json());
        return;
      }
      const own = await control.metricsText(audience(context.req));
      context.type = 'text/plain; version=0.0.4; charset=utf-8';
      context.body = Buffer.concat([Buffer.from(figures.text()), own]);
    },
  );
}
