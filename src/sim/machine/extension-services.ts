/**
 * The extension services of the running image, and their unmet dependencies (siderolabs/talos
 * internal/app/machined/pkg/system/services/extension.go; service definitions: siderolabs/extensions).
 */
import { awaitedEtcFiles } from '../../catalog/extensions/extension.ts';
import { findExtension } from '../../catalog/extensions/extensions.ts';
import { servicesOfExtension } from '../../catalog/probes/derived.ts';
import { documentName } from '../../talos/config-values.ts';
import type { MachineDefinition } from '../definition.ts';
import type { ConfigFacts } from './config.ts';
import type { Run } from './state.ts';

export interface ExtensionService {
  /** The service id, including the `ext-` prefix. */
  readonly id: string;
  /** Unmet dependencies other than containerd. */
  readonly missing: readonly string[];
}

export function extensionServices(
  run: Run,
  facts: ConfigFacts,
  definition: MachineDefinition,
): readonly ExtensionService[] {
  const talos = run.version.text;
  return (run.image.extensions ?? []).flatMap((name) => {
    const lookup = findExtension(name, talos);
    const config = lookup.kind === 'unknown' ? undefined : lookup.extension.config;
    const etcFiles = lookup.kind === 'unknown' ? [] : awaitedEtcFiles(lookup.extension, talos);
    const lacked = etcFiles.find(
      (file) => !facts.documents.some((document) => documentName(document) === `EtcFileConfig/${file}`),
    );
    const isUnconfigured = config?.isRequired === true && !facts.extensionServices.includes(config.document);

    return servicesOfExtension(name, talos).map((id) => {
      const file = lacked === undefined ? missingFile(id, facts, definition) : `/etc/${lacked}`;
      return {
        id,
        missing: [
          ...(isUnconfigured ? ['extension service config'] : []),
          ...(file === undefined ? [] : [`file "${file}" to exist`]),
        ],
      };
    });
  });
}

/** The /dev or /sys file that a service waits for because its hardware or kernel module is missing. */
function missingFile(
  id: string,
  facts: ConfigFacts,
  { manufacturer, hasGuestAgent }: MachineDefinition,
): string | undefined {
  switch (id) {
    case 'ext-qemu-guest-agent':
      return manufacturer === 'QEMU' && hasGuestAgent !== false
        ? undefined
        : '/dev/virtio-ports/org.qemu.guest_agent.0';
    case 'ext-nvidia-persistenced':
    case 'ext-nvidia-fabricmanager':
      // Each of the driver's modules depends on the main one.
      return facts.kernelModules.some((name) => name.startsWith('nvidia')) ? undefined : '/sys/bus/pci/drivers/nvidia';
    case 'ext-zfs-service':
      return facts.kernelModules.includes('zfs') ? undefined : '/dev/zfs';
    default:
      return undefined;
  }
}
