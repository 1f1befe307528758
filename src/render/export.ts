/** The README for exported machine configs, which explains how to run the cluster with talosctl alone. It contains no secrets. */
import type { Cluster, NodeSpec } from '../spec/model.ts';
import { controlPlanes, wantedIp } from '../spec/model.ts';
import { etcdStarters } from '../spec/etcd-starter.ts';
import { shellWord } from '../base/shell-word.ts';

export function exportReadme(cluster: Cluster, nodes: readonly NodeSpec[]): string {
  const [first] = etcdStarters(cluster);
  const endpoints = controlPlanes(cluster).map(addressOrName);
  const start =
    first === undefined
      ? []
      : [
          '',
          'Bootstrap a new cluster once, on one control plane:',
          '',
          shellCodeBlock(`talosctl bootstrap -n ${addressOrName(first)}`),
        ];

  return [
    `# ${cluster.name}`,
    '',
    'Machine configs for use with talosctl. They hold the secrets of the cluster: do not commit them.',
    '',
    'Generate the client configuration from the secrets bundle:',
    '',
    shellCodeBlock(
      `talosctl gen config ${shellWord(cluster.name)} ${shellWord(cluster.endpoint.url)} --with-secrets ${shellWord(cluster.secrets)} --output-types talosconfig -o talosconfig`,
      `talosctl --talosconfig talosconfig config endpoint ${endpoints.join(' ')}`,
      'export TALOSCONFIG=$PWD/talosconfig',
    ),
    '',
    'If the bundle is encrypted, decrypt it for that one command: `sops decrypt FILE > secrets.yaml`.',
    '',
    'Apply the configs (add `--insecure` for a machine in maintenance mode):',
    '',
    shellCodeBlock(...nodes.map((node) => `talosctl apply-config -n ${addressOrName(node)} -f ${node.name}.yaml`)),
    ...start,
    '',
    'Upgrades take the installer image from each config:',
    '',
    shellCodeBlock('talosctl upgrade -n ADDRESS --image IMAGE'),
    '',
  ].join('\n');
}

function addressOrName(node: NodeSpec): string {
  return wantedIp(node) ?? node.name;
}

function shellCodeBlock(...lines: readonly string[]): string {
  return ['```sh', ...lines, '```'].join('\n');
}
