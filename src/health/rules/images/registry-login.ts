import { defineRule } from '../../rule.ts';
import { inPulls } from '../../search.ts';
import { ifQuoted, MIRRORS, IMAGES } from '../settings.ts';

export const registryLogin = defineRule({
  id: 'registry-login',
  component: 'images',
  reads: ['symptoms'],
  uses: ['pods'],
  title: 'The registry refuses the pull',
  why: "The image is private or does not exist. Credentials for a mirror go under the mirror's host name.",
  settings: ['machine.registries.config', 'RegistryAuthConfig', ...ifQuoted(...MIRRORS), ...IMAGES],
  remedy: 'Add a RegistryAuthConfig patch for that host, or an image pull secret.',
  texts: {
    containerd: ['pull access denied', 'failed to authorize'],
    other: ['unexpected status from …: 401 Unauthorized', 'unexpected status from …: 403 Forbidden'],
  },
  find: inPulls,
});
