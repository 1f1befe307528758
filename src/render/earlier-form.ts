/** Renders a node in the config format of an earlier Talos version. A node keeps its old format when it is upgraded. */
import { IchorError } from '../base/errors.ts';
import { futurePatchOf, isBeyondTables, releaseWithTables } from '../catalog/versions.ts';
import type { NodeSpec } from '../spec/model.ts';
import { noticesOf } from '../talos/documents/decode.ts';
import type { RenderedNode } from './renderer.ts';

/**
 * Renders the node in the config format of `talos`, and throws if that format cannot express its settings. Settings too new for Ichor to know
 * are allowed in any format.
 */
export function renderInFormOf(talos: string, node: NodeSpec, render: (node: NodeSpec) => RenderedNode): RenderedNode {
  if (talos === node.talos || !isBeyondTables(node.talos)) return render({ ...node, talos });
  const form = render({ ...node, talos: futurePatchOf(talos) });
  if (form.notices.length <= noticesOf(form.config, futurePatchOf(releaseWithTables(node.talos).minor)).length)
    return form;
  throw new IchorError('invalid-input', `the config of ${node.name} has settings that Talos ${talos} does not know`);
}
