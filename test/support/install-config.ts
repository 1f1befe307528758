/** The part of a rendered config that says where Talos is installed, as render writes it. */
import type { TalosMinor } from '../../src/catalog/versions.ts';
import { installSetting } from '../../src/render/settings/install.ts';
import type { NodeSpec } from '../../src/spec/model.ts';

export function installConfig(node: NodeSpec, minor: TalosMinor = '1.13'): string {
  const { fragments } = installSetting(node, { installer: 'ghcr.io/siderolabs/installer:v1.13.9' }, minor);
  return fragments.map((fragment) => JSON.stringify(fragment)).join('\n---\n');
}
