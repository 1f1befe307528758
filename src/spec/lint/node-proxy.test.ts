import { expect, test } from 'vitest';
import { document, verdict } from '../../../test/support/checked.ts';

const PROXY = 'https_proxy: "http://proxy.test:8080"';
const env = (variables: string): string => `{ machine: { env: { ${variables} } } }`;

test.each([
  [env(PROXY), true],
  [env(`${PROXY}, no_proxy: "localhost,127.0.0.1"`), true],
  [env(`${PROXY}, no_proxy: 10.0.4.111`), true],
  [document('EnvironmentConfig', 'variables: { HTTPS_PROXY: "http://proxy.test:8080" }'), true],
  [env(`${PROXY}, no_proxy: "localhost, 10.0.0.0/8"`), false],
  [env(`${PROXY}, NO_PROXY: "10.0.4.101,10.0.4.111"`), false],
  [`${env(PROXY)}, ${env('no_proxy: 10.0.4.0/24')}`, false],
  [env('http_proxy: "http://proxy.test:8080"'), false],
])('with %s, calls between the nodes go to the proxy: %s', async (patches, isProxied) => {
  expect(await verdict(`patches: [${patches}]`)).toEqual(isProxied ? ['warning nodes-not-in-no-proxy'] : []);
});
