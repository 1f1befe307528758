import type { Rule } from '../../rule.ts';
import { inLogs } from '../../search.ts';
import { thenApply } from '../../remedy.ts';

export const tailscaleKey: Rule = {
  id: 'tailscale-key',
  component: 'extensions',
  reads: ['logs'],
  title: "Tailscale rejects the node's auth key",
  why: 'The key has expired, was single-use, or is an API key.',
  settings: ['ExtensionServiceConfig/tailscale'],
  remedy: ['Store a new reusable key in the secret that `features.tailscale.authKey` refers to', thenApply(), '.'],
  texts: { assumed: ['invalid key: API key', 'invalid key: unable to validate API key'] },
  find: inLogs('ext-tailscale'),
};
