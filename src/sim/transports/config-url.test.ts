import { expect, it } from 'vitest';
import { populateUrl } from './config-url.ts';

const variables = { uuid: 'u-1', mac: '02:00:00:00:00:01', serial: 'S 1', hostname: 'talos-x', code: undefined };

/** The cases from Talos' own test (siderolabs/talos platform/metal/url/url_test.go) that apply to Ichor's config URLs. */
it.for([
  ['http://a/config', 'http://a/config'],
  ['http://a/metadata?uuid=', 'http://a/metadata?uuid=u-1'],
  ['http://a/metadata?mac=${mac}&h=${HOSTNAME}', 'http://a/metadata?h=talos-x&mac=02%3A00%3A00%3A00%3A00%3A01'],
  ['http://a/${uuid}/config?x=1', 'http://a/${uuid}/config?x=1'],
  ['http://a/?b=${serial}-${code}', 'http://a/?b=S+1-%24%7Bcode%7D'],
])('the config URL %s expands to %s', ([address, asked]) => {
  expect(populateUrl(address ?? '', variables)).toBe(asked);
});
