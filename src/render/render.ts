/**
 * Renders one node's machine config from the cluster spec. The same input always gives the same text. Values that Talos would drop or
 * duplicate in the merge are reported.
 */
import type { RenderInput } from './layers.ts';
import { createRenderer, type RenderedNode } from './renderer.ts';

export type { RenderedNode } from './renderer.ts';

/** Renders a single node. `createRenderer` gives the same result, but shares work between nodes. */
export function renderNode({ node, image, ...shared }: RenderInput): RenderedNode {
  return createRenderer(shared).render(node, image);
}
