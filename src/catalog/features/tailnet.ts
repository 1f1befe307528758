/** The Tailscale add-on: the optional operator, and a test that nodes reach each other through the tailnet. */
import { byRule } from '../../reference/rules/rules.ts';
import type { FeatureAddon } from './addon.ts';
import type { FeatureRemark, FeatureUse } from './feature.ts';
import { mapOption, textOption } from './options.ts';

const NAMESPACE = 'tailscale';

export function tailnetAddon([first, ...others]: readonly [FeatureUse, ...FeatureUse[]]): FeatureAddon {
  const { clientId, clientSecret } = mapOption(first.options, 'operator');
  const proof: FeatureAddon['proof'] = {
    what:
      others.length === 0 ? 'the node has its address in the tailnet' : 'nodes reach one another through the tailnet',
    scripts: [
      `ip -4 addr show dev tailscale0 | sed -n 's/.*inet \\([0-9.]*\\).*/\\1/p' > /dev/termination-log
test -s /dev/termination-log || { echo "tailscale0 has no address on this node"; exit 1; }`,
      `for address in $EARLIER; do
  ping -c 3 -W 5 "$address" > /dev/null && continue
  echo "$address does not answer through the tailnet: its policy must let the nodes reach one another"
  exit 1
done`,
    ],
    spec: { hostNetwork: true },
  };
  if (clientSecret === undefined) return { namespace: NAMESPACE, proof };

  return {
    chart: {
      name: 'tailscale-operator',
      repository: 'https://pkgs.tailscale.com/helmcharts',
      release: 'tailscale-operator',
    },
    version: '1.102.4',
    namespace: NAMESPACE,
    // The operator's proxies change routes on their nodes.
    isPrivileged: true,
    secrets: [{ name: 'operator-oauth', data: { client_id: clientId, client_secret: clientSecret } }],
    proof,
  };
}

export function lintOperator({ options }: FeatureUse): readonly FeatureRemark[] {
  if (options['operator'] === undefined) return [];

  const { clientId, clientSecret } = mapOption(options, 'operator');
  const error = (message: string, hint: string): readonly FeatureRemark[] => [
    { ...byRule('ts-operator'), message, hint, option: 'operator' },
  ];
  if (clientId === undefined || clientSecret === undefined)
    return error(
      'Tailscale’s operator needs an OAuth client, with its id and its secret',
      'Write `operator: {clientId: …, clientSecret: {env: NAME}}`.',
    );

  const server = textOption(options, 'loginServer');
  if (server !== undefined && !/\.tailscale\.com(:\d+)?\/?$/.test(server))
    return error(
      'Tailscale’s operator creates its keys through the Tailscale API, which a Headscale server does not have',
      'Remove `operator`; `routes: cluster` lets the tailnet reach pods and services through the nodes.',
    );

  return options['install'] === undefined || options['install'] === false
    ? error('`operator` requires `install`, which is not set', 'Write `install: true`.')
    : [];
}
