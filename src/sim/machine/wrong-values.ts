/** Values with which a component exits at its start, although it knows the setting. The scenarios `revert-*` show each on real Talos. */
import type { Component } from './component-config.ts';
import type { ConfigFacts } from './config.ts';
import { textAt, treeAt } from './tree.ts';
import { hasNvidiaRuntime } from '../../catalog/nvidia.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { defaultRuntimeOf } from '../../talos/effective/host.ts';

const EVICTION_SIGNAL =
  /^(memory|pid|allocatableMemory)\.available$|^(nodefs|imagefs|containerfs)\.(available|inodesFree)$/;
const QUANTITY = /^[\d.]+(e\d+|[numkMGTPE]|[KMGTPE]i)?$/;
/** The simulator knows no list of plugins or controllers, only these names that are not on them. */
const UNKNOWN_PLUGIN = 'PodSecurityPolicy';
const UNKNOWN_CONTROLLER = 'tokenclener';

export function wrongValue(facts: ConfigFacts, component: Component | 'kubelet'): string | undefined {
  if (component === 'kubelet') return wrongKubeletValue(facts);

  const { extraArgs } = facts.components[component];
  const format = extraArgs['audit-log-format'] ?? 'json';
  if (format !== 'json' && format !== 'legacy') return `invalid audit log format ${format}`;

  if (extraArgs['disable-admission-plugins']?.split(',').includes(UNKNOWN_PLUGIN))
    return `disable-admission-plugins plugin "${UNKNOWN_PLUGIN}" is unknown`;
  if (extraArgs['controllers']?.split(',').includes(UNKNOWN_CONTROLLER))
    return `"${UNKNOWN_CONTROLLER}" is not in the list of known controllers`;

  const renewSeconds = secondsOf(extraArgs['leader-elect-renew-deadline'] ?? '10s');
  const leaseSeconds = secondsOf(extraArgs['leader-elect-lease-duration'] ?? '15s');
  return renewSeconds >= leaseSeconds ? 'leaseDuration: must be greater than `RenewDeadline`' : undefined;
}

/** NaN unless the duration is in whole seconds. */
function secondsOf(duration: string): number {
  return Number(/^(\d+)s$/.exec(duration)?.[1]);
}

function wrongKubeletValue({ kubelet: { rest } }: ConfigFacts): string | undefined {
  const entriesOf = (field: string) =>
    ['extraConfig', 'config'].flatMap((form) => Object.entries(treeAt(rest, form, field)));

  const [signal] = entriesOf('evictionHard').find(([name]) => !EVICTION_SIGNAL.test(name)) ?? [];
  if (signal !== undefined) return `failed to run Kubelet: unsupported eviction signal ${signal}`;

  const reserved = [...entriesOf('systemReserved'), ...entriesOf('kubeReserved')];
  const wrong = reserved.find(([, amount]) => typeof amount === 'string' && !QUANTITY.test(amount));

  return (
    wrong && `failed to run Kubelet: failed to parse quantity ${JSON.stringify(wrong[1])} for "${wrong[0]}" resource`
  );
}

export function wrongEtcdValue({ etcdArgs }: ConfigFacts): string | undefined {
  const mode = etcdArgs['auto-compaction-mode'] ?? 'periodic';

  return ['periodic', 'revision'].includes(mode) ? undefined : `unknown auto-compaction-mode "${mode}"`;
}

export function wrongRuntimeValue({ documents }: ConfigFacts, talos: string): string | undefined {
  if (!hasNvidiaRuntime(talos) && defaultRuntimeOf(documentsOf(documents)) === 'nvidia')
    return 'no corresponding runtime configured in `containerd.runtimes` for `containerd` `default_runtime_name = "nvidia"';

  const isWrong = documents.some(
    (document) =>
      textAt(document, 'kind') === 'CRICustomizationConfig' &&
      /max_(recv|send)_message_size\s*=\s*"/.test(textAt(document, 'content') ?? ''),
  );

  return isWrong ? 'containerd: failed to unmarshal TOML: toml: cannot decode TOML string into an int' : undefined;
}
