import { defineRule } from '../../rule.ts';
import { inPulls } from '../../search.ts';

export const registryRateLimit = defineRule({
  id: 'registry-rate-limit',
  component: 'images',
  reads: ['symptoms'],
  uses: ['pods'],
  title: 'The registry limits the number of pulls',
  why: 'All nodes behind one address share the limit for anonymous pulls.',
  settings: ['machine.registries.config', 'RegistryAuthConfig'],
  remedy: 'Log in with a RegistryAuthConfig patch, or use a mirror.',
  texts: { other: ['429 Too Many Requests', 'toomanyrequests'] },
  find: inPulls,
});
