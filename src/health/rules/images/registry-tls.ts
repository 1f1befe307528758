import { defineRule } from '../../rule.ts';
import { inPulls } from '../../search.ts';
import { MIRRORS } from '../settings.ts';

export const registryTls = defineRule({
  id: 'registry-tls',
  component: 'images',
  follows: ['time'],
  reads: ['symptoms'],
  uses: ['pods'],
  title: 'The node does not trust the registry, or uses HTTPS for an HTTP registry',
  why: "The mirror's scheme is wrong, or its CA is not in the config.",
  settings: [...MIRRORS, 'machine.registries.config', 'RegistryTLSConfig', 'TrustedRootsConfig'],
  remedy:
    'Use `http://` for a plain HTTP mirror, without TLS settings. Otherwise add its CA with a RegistryTLSConfig patch.',
  texts: {
    talos: [
      'TLS config specified for non-HTTPS registry',
      'server gave HTTP response to HTTPS client',
      'failed to do request … x509:',
    ],
  },
  find: inPulls,
});
