/** Detects power settings that cannot work or would switch the wrong machine. Most findings are warnings, so existing cluster files stay valid. */
import { byRule, type RuleId } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { DEVICE_KINDS, canPowerOnUnattended, type Device, type DeviceKind, type PowerSpec } from '../power.ts';
import { findingAt, type LintedCluster, type LintRule, type Problem } from './rule.ts';

export const powerRule: LintRule = { name: 'power control reaches the right machine', check };

interface PowerProblem extends Problem {
  readonly path: readonly string[];
}

function check(cluster: LintedCluster): readonly Finding[] {
  const owners = new Map<string, string>();
  return cluster.nodes.flatMap((node) => {
    const { name, power } = node;
    if (power === undefined) return [];

    const problems = DEVICE_KINDS.flatMap((kind) => {
      const device = power[kind];
      return device === undefined
        ? []
        : [...deviceProblems(name, kind, device), ...sharedDeviceProblems(owners, name, kind, device)];
    });

    return [...problems, ...nodeProblems(node, power)].map(({ path, ...problem }) =>
      findingAt(cluster, { ...problem, node: name }, ['nodes', name, 'power', ...path], ['nodes', name, 'power']),
    );
  });
}

function deviceProblems(node: string, kind: DeviceKind, device: Device): readonly PowerProblem[] {
  const warn = (rule: RuleId, key: string, message: string, hint: string): PowerProblem => ({
    severity: 'warning',
    rule,
    path: [kind, key],
    message: `\`power.${kind}\` of \`${node}\` ${message}`,
    hint,
  });
  const { host, fingerprint, isInsecure, isTls } = device;
  const isPlainHttp = (kind === 'redfish' || kind === 'pikvm') && !isTls;

  return [
    host === '' &&
      warn('power-address', 'address', 'has no valid address', 'Write HOST, HOST:PORT or a URL, without a login.'),
    kind === 'ipmi' &&
      fingerprint !== undefined &&
      warn('no-effect', 'fingerprint', 'has a fingerprint, but IPMI has no certificates', 'Remove `fingerprint`.'),
    kind !== 'ipmi' &&
      fingerprint !== undefined &&
      !/^[\da-f]{64}$/.test(fingerprint) &&
      warn(
        'power-fingerprint',
        'fingerprint',
        'has a fingerprint that is not a SHA-256 hash',
        `\`ichor power status ${node}\` prints the device's fingerprint.`,
      ),
    (isInsecure === true || isPlainHttp) &&
      warn(
        'power-insecure',
        isPlainHttp ? 'address' : 'insecure',
        'sends its password to a device that is not verified',
        'Use https, and pin the certificate with `fingerprint`.',
      ),
  ].filter((problem) => problem !== false);
}

/** Detects nodes that share a power device. An outlet cannot identify the machine plugged into it. */
function sharedDeviceProblems(
  owners: Map<string, string>,
  node: string,
  kind: DeviceKind,
  device: Device,
): readonly PowerProblem[] {
  const isPlug = 'outlet' in device;
  const key = [kind, device.host, device.port, isPlug ? device.outlet : kind === 'redfish' && device.system].join(' ');
  const owner = owners.get(key);
  if (owner === undefined) owners.set(key, node);
  if (owner === undefined || device.host === '') return [];

  return [
    {
      // Only a warning for a BMC: it identifies its machine, so a run refuses to switch the wrong one.
      severity: isPlug || kind === 'pikvm' ? 'error' : 'warning',
      rule: 'power-shared',
      path: [kind, 'address'],
      message: `\`${owner}\` and \`${node}\` have the same ${isPlug ? 'outlet' : 'device'} at ${device.host}, so powering one off would stop the other`,
      hint: `Give each node its own \`address\`${isPlug ? ' or `outlet`' : kind === 'redfish' ? ' or `system`' : ''}.`,
    },
  ];
}

function nodeProblems({ name, identity }: NodeSpec, power: PowerSpec): readonly PowerProblem[] {
  const found: PowerProblem[] = [];
  if (power.wol !== undefined && identity.macs.length === 0)
    found.push({
      ...byRule('power-wol-without-mac'),
      path: ['wol'],
      message: `\`${name}\` has Wake-on-LAN, but no \`mac\` to send it to`,
      hint: 'Write the MAC address of the node’s wired port.',
    });

  if ((power.shelly ?? power.tasmota) !== undefined && !canPowerOnUnattended(power))
    found.push({
      ...byRule('power-stays-off'),
      path: [power.shelly === undefined ? 'tasmota' : 'shelly'],
      message: `the plug of \`${name}\` can cut its power, but nothing starts the machine again`,
      hint: 'Set "restore on AC power loss" to "on" in the machine’s firmware and write `acRestore: true`, or add `wol: true`.',
    });

  return found;
}
