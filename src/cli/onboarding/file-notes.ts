/** Says where a new cluster file differs from the machines that were found. */
import { dataDisk } from '../../app/onboarding/data-volume.ts';
import { optionalProfiles } from '../../app/onboarding/profiles.ts';
import { entryFields } from '../../app/onboarding/proposal-file.ts';
import type { ClusterProposal } from '../../app/onboarding/proposal.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { hasSeriousDefect } from '../../catalog/versions.ts';
import { fieldLines } from '../../spec/edit-nodes.ts';

export function fileNotes(proposal: ClusterProposal): readonly string[] {
  return [...dataDiskNotes(proposal), ...versionNotes(proposal), ...leftOutNotes(proposal)];
}

function dataDiskNotes(proposal: ClusterProposal): readonly string[] {
  const disks = proposal.nodes.flatMap((node) => {
    const path = dataDisk(node, proposal)?.disk.devPath;
    return path === undefined ? [] : { name: node.name, path };
  });

  return [...groupBy(disks, ({ path }) => path)].map(
    ([path, alike]) => `The data volume overwrites ${path} of ${nodeNames(alike.map(({ name }) => name))}.`,
  );
}

function versionNotes({ nodes, talos }: ClusterProposal): readonly string[] {
  const others = nodes.filter(({ machine }) => machine.platform !== 'container' && machine.talos !== talos);
  return [...groupBy(others, ({ machine }) => machine.talos)].map(([booted, alike]) => {
    const why = hasSeriousDefect(booted) ? ', which has a serious defect' : '';
    return `${nodeNames(alike.map(({ name }) => name))} booted Talos ${booted}${why}. \`ichor apply\` installs ${talos}, the version in the file.`;
  });
}

/** The line repeats the node's own profiles, so it is right whether or not the node has that key. */
function leftOutNotes(proposal: ClusterProposal): readonly string[] {
  const leftOut = proposal.nodes.flatMap((node) => {
    const own = [entryFields(node, proposal)['hardware+'] ?? []].flat();
    return optionalProfiles(node.machine, node.hardware, proposal.talos).map(({ name, text }) => ({
      node: node.name,
      text,
      line: fieldLines({ 'hardware+': [...own, name] }).join(''),
    }));
  });
  if (leftOut.length === 0) return [];

  return [
    'This hardware was also found, but not added to the file. To use it, add its line to the node:',
    ...[...groupBy(leftOut, ({ text, line }) => `${text} ${line}`).values()].flatMap((alike) => [
      `  ${alike[0].text} (${nodeNames(alike.map(({ node }) => node))})`,
      `    ${alike[0].line}`,
    ]),
  ];
}
