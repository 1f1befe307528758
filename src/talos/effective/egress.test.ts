import { expect, test } from 'vitest';
import { documentsOf } from './documents.ts';
import { effectiveEgress } from './egress.ts';

test.each([
  [{ machine: { env: { https_proxy: 'p', TOKEN: 't' } } }, { https_proxy: 'p' }, []],
  [{ kind: 'EnvironmentConfig', variables: { NO_PROXY: 'lan' } }, { NO_PROXY: 'lan' }, []],
  [{ kind: 'TrustedRootsConfig', certificates: 'CA' }, {}, ['CA']],
  [{ machine: { files: [{ path: '/etc/ssl/certs/ca-certificates', content: 'CA' }] } }, {}, ['CA']],
  [{ machine: { files: [{ path: '/var/key.pem', content: 'key' }] } }, {}, []],
  [{ machine: { registries: { config: { 'charts.lan': { tls: { ca: btoa('CA') } } } } } }, {}, ['CA']],
  [{ kind: 'RegistryTLSConfig', name: 'charts.lan', ca: 'CA' }, {}, ['CA']],
  [{ kind: 'RegistryTLSConfig', name: 'other.lan', ca: 'CA' }, {}, []],
])('%j gives the proxy %j and the CAs %j', (document, proxyVariables, certificates) => {
  expect(effectiveEgress(documentsOf([document]), 'charts.lan')).toEqual({ proxyVariables, certificates });
});
