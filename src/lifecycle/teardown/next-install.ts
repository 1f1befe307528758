/** Checks before a system disk is wiped that Talos can be installed again, while the node still runs and the file can be corrected at no cost. */
import { IchorError } from '../../base/errors.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { installerIn, secureBootFindings } from '../bring-up/index.ts';
import { confirmText } from '../core/consent/consent.ts';
import { configOf, requestConsent, type Draft } from '../core/step/draft.ts';
import { replaceSystemDisk } from '../vms/index.ts';
import { resetNode } from './steps/reset-node.ts';

/** What stands in the way of the node's next install. Empty unless the draft wipes its system disk. */
export function nextInstallFindings(draft: Draft, node: NodeSpec): readonly Finding[] {
  const isOwn = (step: { readonly node: string }): boolean => step.node === node.name;
  const reset = resetNode.among(draft.steps).find((step) => isOwn(step) && step.args.systemDisk);
  if (reset === undefined && !replaceSystemDisk.among(draft.steps).some(isOwn)) return [];
  const { seen } = draft.inventory.binding(node.name);
  const config = configOf(draft, node.name);
  return secureBootFindings(node, seen, installerIn(config));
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
      hint: `Nothing was changed. ${errors.map(({ hint }) => hint).join(' ')} To wipe it anyway, add ${confirmText([`skip:${subject}`])}.`,
    },
  );
}
