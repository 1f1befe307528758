import { thenApply } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';

export const proxyBetweenNodes: Rule = {
  id: 'proxy-between-nodes',
  component: 'peers',
  title: 'The node calls the control planes through a proxy, which refuses',
  why: 'With `https_proxy` in its config, a worker asks for its certificate through the proxy too, unless `no_proxy` covers the control planes.',
  settings: [],
  remedy: ["Add the nodes' subnet to `no_proxy` in the patch that sets the proxy", thenApply(), '.'],
  texts: { talos: ['failed to sign API server CSR … failed to do connect handshake'] },
};
