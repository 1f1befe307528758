/** One reader per node, shared by all conditions of a health evaluation. */
import type { OpenNode } from '../check.ts';
import { createNodeReader, type NodeReader } from '../../observe/probes/node-reader.ts';

export interface NodeReaders {
  readerOf(node: OpenNode): NodeReader;
}

export function createNodeReaders(signal: AbortSignal): NodeReaders {
  const readers = new Map<string, NodeReader>();
  return {
    readerOf(node) {
      const known = readers.get(node.spec.name) ?? createNodeReader(node.session, signal);
      readers.set(node.spec.name, known);
      return known;
    },
  };
}
