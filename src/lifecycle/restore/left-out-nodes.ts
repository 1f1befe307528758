/** Explains why a restore leaves a node out, and what to do about it afterwards. */
import { shellWord } from '../../base/shell-word.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { moveEndpointHint } from '../bring-up/index.ts';
import type { Draft } from '../core/step/draft.ts';
import type { ObservedNode } from './restore-etcd.ts';

/** The only finding of a restore that is about the endpoint's node. */
export function lostEndpointFinding({ input }: Draft, { node, seen }: ObservedNode, first: ObservedNode): Finding {
  const { name } = node;
  const isSilent = seen.reached.kind !== 'maintenance';
  const before = isSilent
    ? `Once etcd is restored, start ${name} without its old data, or run \`ichor remove ${shellWord(name)}\` and delete it from the file. `
    : '';

  return {
    ...byRule('restore-leaves-out'),
    message: `${name} is the endpoint ${input.cluster.endpoint.host}, but ${isSilent ? 'does not answer' : 'has no config'}, and is left out of the restore`,
    hint: `${before}${moveEndpointHint(first.node.name)}`,
    node: name,
  };
}

export function cutOffFinding({ node: { name } }: ObservedNode): Finding {
  return {
    ...byRule('restore-leaves-out'),
    message: `${name} does not join the restored etcd, because without discovery it looks for the members only at the endpoint`,
    hint: '`ichor apply` adds it once the endpoint has moved.',
  };
}

export function skippedNodeFinding({ node: { name, role }, seen }: ObservedNode): Finding {
  const finding = { ...byRule('restore-leaves-out') } as const;
  const reboot = `\`ichor reboot ${shellWord(name)}\``;
  if (seen.reached.kind === 'secure')
    return {
      ...finding,
      message: `${name} is not rebooted, since it might not come back before the cluster is complete`,
      hint: `Run ${reboot} after \`ichor apply\`, because its kubelet and pods still cache data from before the restore.`,
    };

  const isNew = seen.reached.kind === 'maintenance' || role === 'controlplane';
  return {
    ...finding,
    message: `${name} ${seen.reached.kind === 'maintenance' ? 'has no config' : 'does not answer'}, and is left out of the restore`,
    hint: isNew
      ? '`ichor apply` adds it afterwards.'
      : `If the node is still running, run ${reboot} afterwards, because its kubelet and pods still cache data from before the restore.`,
  };
}
