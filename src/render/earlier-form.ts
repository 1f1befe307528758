/** Renders a node in the config format of an earlier Talos version. A node keeps its old format when it is upgraded. */
import { IchorError } from '../base/errors.ts';
import { isAtLeastMinor } from '../catalog/version.ts';
import { futurePatchOf, isBeyondTables, releaseWithTables } from '../catalog/versions.ts';
import type { NodeSpec } from '../spec/model.ts';
import { noticesOf } from '../talos/documents/decode.ts';
import type { RenderedNode } from './renderer.ts';

/** The last minor that changed the format of the whole config. Later ones only add settings. */
export const LAST_FORMAT = '1.14';

/**
 * Renders the node in the config format of `talos`, and throws if that format cannot express its settings. Settings that came after the last
 * change of the format are allowed in any format.
 */
export function renderInFormOf(talos: string, node: NodeSpec, render: (node: NodeSpec) => RenderedNode): RenderedNode {
  const { minor } = releaseWithTables(node.talos);
  const lastFormat = isAtLeastMinor(minor, LAST_FORMAT) ? LAST_FORMAT : minor;
  if (talos === node.talos || (minor === lastFormat && !isBeyondTables(node.talos))) return render({ ...node, talos });

  const form = render({ ...node, talos: futurePatchOf(talos) });
  if (form.notices.length <= noticesOf(form.config, futurePatchOf(lastFormat)).length) return form;

  throw new IchorError('invalid-input', `the config of ${node.name} has settings that Talos ${talos} does not know`);
}
