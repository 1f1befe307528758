import { thenApply } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';

export const proxyBetweenNodes: Rule = {
  id: 'proxy-between-nodes',
  component: 'peers',
  title: "A proxy blocks the node's connections to the control planes",
  why: 'With `https_proxy` in its config, a worker asks for its certificate through the proxy too, unless `no_proxy` covers the control planes.',
  settings: [],
  remedy: ["Add the nodes' subnet to `no_proxy` in the patch that sets the proxy", thenApply(), '.'],
  texts: { talos: ['failed to sign API server CSR … failed to do connect handshake'] },
};
