/** Describes drift on a Node: the differing value, who wrote it, what will happen to it, and where to set it in the cluster file. */
import type { SourcePosition } from '../base/errors.ts';
import type { Cluster, NodeSpec } from '../spec/model.ts';
import type { NodeDrift } from '../observe/facts/node-keys.ts';

export interface DriftText {
  readonly message: string;
  readonly hint: string;
  /** The line that sets the key in the cluster file, or else the node's line. */
  readonly where?: SourcePosition;
}

export function describeDrift(cluster: Cluster, node: NodeSpec, drift: NodeDrift): DriftText {
  const { what, key } = drift;
  const section = `${what}s`;
  const where = cluster.originOf(['nodes', node.name, section, key])?.where ?? node.origin.where;
  const place = where === undefined ? '' : ` (${where.file}:${where.line}:${where.column})`;
  const subject = `${node.name}: ${what} ${key}`;
  const at = where === undefined ? {} : { where };

  switch (drift.kind) {
    case 'overruled':
      return {
        ...at,
        message: `${subject} ${comparisonText(drift, 'its config')}${writerText(drift)}. Talos does not overwrite values set by others`,
        hint: `\`${kubectlCommandFor(what)} ${node.name} ${key}-\` removes the ${what}, and Talos then sets the configured value. Or put the Node's value into the cluster file${place}.`,
      };
    case 'not-brought':
      return {
        ...at,
        message: `${subject} ${comparisonText(drift, 'the file')}${writerText(drift)}. Talos will not update it`,
        hint: `\`ichor apply\` ${drift.what === 'taint' && drift.wanted === undefined ? 'removes it from' : 'writes it to'} the Node.`,
      };
    case 'unwritten':
      return {
        ...at,
        message: `${subject} is in its config, but not on the Node. Talos normally sets it within seconds`,
        hint: 'If this persists, one label or taint that a kubelet may not set is blocking all the others. `ichor check` shows which one.',
      };
    case 'by-hand':
      return {
        ...at,
        message: `${subject} was set by hand${writerText(drift)}, and will be lost if the Node is recreated`,
        hint: `To keep it, add it under \`${section}\` of ${node.name}${place}.`,
      };
  }
}

/** Annotation values are never shown, because they may hold secrets. */
function comparisonText({ what, present, wanted }: NodeDrift, source: string): string {
  return what === 'annotation'
    ? `differs between the Node and ${source}`
    : `is ${valueText(present)} on the Node and ${valueText(wanted)} in ${source}`;
}

function valueText(value: string | undefined): string {
  return value === undefined ? 'not there' : JSON.stringify(value);
}

function writerText({ writer }: NodeDrift): string {
  if (writer === undefined || writer.manager === '') return '';
  const when = writer.at === undefined ? '' : ` on ${new Date(writer.at).toISOString().slice(0, 10)}`;
  return ` (written by ${writer.manager}${when})`;
}

function kubectlCommandFor(what: NodeDrift['what']): string {
  return what === 'taint' ? 'kubectl taint node' : `kubectl ${what === 'label' ? 'label' : 'annotate'} node`;
}
