/** Renders the kernel modules and sysctls that the hardware and storage profiles of the node's image require. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { compact, talosDocument, type Setting } from '../setting.ts';
import { isContainer } from '../../catalog/platforms.ts';

/** The facts about a node's image that rendering needs. The image is planned in `images/`. */
export interface NodeImage {
  /** The installer image reference. */
  readonly installer: string;
  readonly modules: readonly { readonly name: string; readonly parameters?: readonly string[] }[];
  readonly sysctls: Readonly<Record<string, string>>;
  /** The schematic's kernel arguments, if known. */
  readonly kernelArgs?: readonly string[];
}

export function hardwareSettings(node: NodeSpec, image: NodeImage, minor: TalosMinor): readonly Setting[] {
  const from = ['nodes', node.name, 'hardware'];
  const isDocumented = isAtLeastMinor(minor, '1.14');
  const settings: Setting[] = [];

  if (image.modules.length > 0) {
    const modules = image.modules.map(({ name, parameters }) => compact({ name, parameters }));
    const fragments = isDocumented
      ? modules.map((module) => talosDocument('KernelModuleConfig', module))
      : [{ machine: { kernel: { modules } } }];
    settings.push({ from, fragments });
  }

  const sysctls = (params: NodeImage['sysctls']) => [
    isDocumented ? talosDocument('SysctlConfig', { params }) : { machine: { sysctls: params } },
  ];
  if (Object.keys(image.sysctls).length > 0) settings.push({ from, fragments: sysctls(image.sysctls) });

  // Disable kexec, because Talos' install, rollback and reset calls take no reboot mode. Skip containers, where the sysctl would affect the
  // host.
  if (node.rebootMode === 'powercycle' && !isContainer(node))
    settings.push({
      from: ['nodes', node.name, 'rebootMode'],
      fragments: sysctls({ 'kernel.kexec_load_disabled': '1' }),
    });

  return settings;
}
