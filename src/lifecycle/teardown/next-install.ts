/** Checks before a system disk is wiped that Talos can be installed again, while the node still runs and the file can be corrected at no cost. */
import { IchorError } from '../../base/errors.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { installDiskFindings, installerIn, mediumFindings, secureBootFindings } from '../bring-up/index.ts';
import { confirmText } from '../core/consent/consent.ts';
import { configOf, requestConsent, type Draft } from '../core/step/draft.ts';
import { replaceSystemDisk } from '../vms/index.ts';
import { resetNode } from './steps/reset-node.ts';
import { diskIdentity, renderIdentity } from '../../images/disks/identity.ts';
import { read, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { isContentLink } from '../../spec/lint/disk-choice.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { contentLinkOf, resolveInstallDisk, type InstallingNode } from '../volumes/index.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

/** What stands in the way of the node's next install. Empty unless the draft wipes its system disk. */
export function nextInstallFindings(draft: Draft, node: NodeSpec): readonly Finding[] {
  const isOwn = (step: { readonly node: string }): boolean => step.node === node.name;
  const reset = resetNode.among(draft.steps).find((step) => isOwn(step) && step.args.systemDisk);
  const wipe = reset ?? replaceSystemDisk.among(draft.steps).find(isOwn);
  if (wipe === undefined) return [];

  const { seen } = draft.inventory.binding(node.name);
  const config = configOf(draft, node.name);
  const wiped = { node, config, observed: afterWipe(seen, wipe.args.lostDisks ?? []) };
  const lostLink = lostLinkFindings(wiped, seen);

  // A machine that is powered off, or a VM, may get other disks before its install.
  const keepsDisks = reset !== undefined && reset.args.end !== 'off';
  return [
    ...secureBootFindings(node, seen, installerIn(config)),
    ...(lostLink.length === 0 && keepsDisks ? installDiskFindings(draft.input.cluster, wiped) : lostLink),
  ];
}

/** What the boot media need whose machines lose their system disks in this draft. */
export function nextMediumFindings({ input, steps }: Draft): readonly Finding[] {
  const blank = resetNode.among(steps).flatMap(({ node, args }) => (args.systemDisk ? node : []));
  const nodes = input.cluster.nodes.filter(({ name }) => blank.includes(name));

  return mediumFindings(input, nodes);
}

/** The machine as an install will find it. A wiped disk loses the links that are named after its contents. */
function afterWipe(seen: NodeObservation, lostDisks: readonly string[]): NodeObservation {
  const source = 'it is wiped';
  const disks = valueOf(seen.facts.disks)?.map((disk) =>
    lostDisks.includes(disk.devPath)
      ? { ...disk, symlinks: (disk.symlinks ?? []).filter((link) => !isContentLink(link)) }
      : disk,
  );
  const facts = { ...seen.facts, systemDisk: read(null, source), ...(disks && { disks: read(disks, source) }) };

  return { ...seen, reached: { kind: 'maintenance', address: '' }, facts };
}

function lostLinkFindings({ node, config, observed }: InstallingNode, running: NodeObservation): readonly Finding[] {
  const link = contentLinkOf(config);
  const disks = valueOf(observed.facts.disks);
  if (link === undefined || disks === undefined) return [];

  // The node has long listed its links, so `unread` means that its disks have none left.
  if (!['missing', 'unread'].includes(resolveInstallDisk(config, disks).kind)) return [];

  const system = disks.find(({ devPath }) => devPath === valueOf(running.facts.systemDisk)?.devPath);
  const selector = system && renderIdentity(diskIdentity(system, disks) ?? system.devPath);
  const cure =
    selector === undefined
      ? `Select the disk of ${node.name} by its serial number or WWID`
      : `Write \`install: { disk: ${selector} }\` for ${node.name}, which selects the disk that it runs from`;

  return [
    findingAboutNode(node, {
      ...byRule('install-disk-missing'),
      message: `${node.name} selects its install disk by its contents (${link}), and no disk has that link after the wipe`,
      hint: `${cure}. If a patch overrides that, change the disk there.`,
    }),
  ];
}

/** For a reset. The user may mean to change the machine before its next install, so a consent turns the errors into warnings. */
export function checkNextInstall(draft: Draft, name: string): readonly Finding[] {
  const node = draft.input.cluster.nodes.find((one) => one.name === name);
  const findings = node === undefined ? [] : nextInstallFindings(draft, node);
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (errors.length === 0) return findings;

  const subject = `way-back/${name}`;
  const loss = `${name} cannot be installed again until the file or the machine is changed`;
  if (requestConsent(draft, { action: 'skip', subject, node: name, loss, need: 'override' }))
    return findings.map((one) => (one.severity === 'error' ? { ...one, severity: 'warning' } : one));

  throw new IchorError(
    'refused',
    `the install after the wipe would fail: ${errors.map(({ message }) => message).join('; ')}`,
    {
      hint: `${NOTHING_CHANGED} ${errors.map(({ hint }) => hint).join(' ')} To wipe it anyway, add ${confirmText([`skip:${subject}`])}.`,
    },
  );
}
