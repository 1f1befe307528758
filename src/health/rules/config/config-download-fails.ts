import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const configDownloadFails: Rule = {
  id: 'config-download-fails',
  component: 'machine',
  title: 'The node cannot download its config',
  why: "The URL in `talos.config` has the wrong port, the server is down, or the node has no network or does not trust the server's certificate.",
  remedy: ['Run ', inspect('ichor doctor netboot'), ' on the computer that runs the server. The node keeps trying.'],
  texts: { talos: ['failed to download config from', 'waiting for URL variables'] },
};
