import { expect, test } from 'vitest';
import type { Fetch } from '../../images/http.ts';
import { lacksChartVersion } from './chart-feed.ts';

const ANSWERS: Readonly<Record<string, unknown>> = {
  '/index.yaml': { entries: { web: [{ version: 'v1.0.0' }, { version: '1.1.0+build' }, { version: '1.2' }] } },
  '/v2/charts/web/tags/list': { tags: ['1.0.0', '1.1.0_build'] },
  '/v2/charts/web/manifests/1.2.0': {},
};
const fetch: Fetch = async (url) => {
  const answer = ANSWERS[new URL(url).pathname];
  return answer === undefined ? new Response('', { status: 404 }) : Response.json(answer);
};

test.each([{ chart: 'web', repository: 'https://charts.example' }, { chart: 'oci://registry.example/charts/web' }])(
  '$chart lacks only an exact version that Helm would not find',
  async (chart) => {
    expect(await lacksChartVersion(chart, '1.0.99', fetch)).toBe(true);
    for (const version of ['1.0.0', 'v1.0.0', '1.1.0', '1.2.0', '1.x', '^1.0.1'])
      expect(await lacksChartVersion(chart, version, fetch), version).toBe(false);
  },
);
