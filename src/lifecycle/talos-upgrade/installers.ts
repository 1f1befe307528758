/** Handles a node that runs the desired version and extensions but may have been installed from a different installer image. */
import { isContainer } from '../../catalog/platforms.ts';
import { installerDrift, type WantedImage } from '../../images/drift.ts';
import { installerState } from '../../observe/facts/installer.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { driftDifferences, lackedExtensions, type NodeImageDrift } from '../config/index.ts';
import { confirmText } from '../core/consent/consent.ts';
import { requestConsent, offerConsent, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { adoptInstaller } from './steps/adopt-installer.ts';

/**
 * Plans a change of installer. If the running installer is unknown, the reboot needs its own consent, so that scripts written for earlier
 * Ichor releases cannot trigger it.
 */
export function planInstaller(
  draft: Draft,
  spec: NodeSpec,
  seen: NodeObservation,
  wanted: WantedImage,
): NodeImageDrift {
  const [{ node }, { installer, talos }] = [seen, wanted];
  if (isContainer(spec)) return { kind: 'same' };
  const lacked = lackedExtensions(seen, wanted).map(
    (to) => ({ document: 'image', path: 'extensions', change: 'added', to }) as const,
  );
  if (lacked.length > 0)
    draft.differences.push({
      node,
      differences: lacked,
      why: 'the file pins an image without these extensions: they are not in effect until `image.schematic` or `image.installer` is changed or removed',
    });
  const state = installerState(seen, installer);
  if (state === undefined || state.verdict === 'same') return { kind: 'same' };
  const drift = installerDrift(state.from, installer);
  const loss = `${node} is recorded as already installed from ${installer}, so it is not upgraded to that image`;
  if (requestConsent(draft, { action: 'adopt', subject: `${node}/installer`, node, loss, need: 'override' })) {
    adoptInstaller.add(draft, {
      node,
      args: { installer, talos },
      because: 'you have confirmed that it runs this image',
      impact: 'live',
      waitingFor: `the Node ${node} to record its installer`,
      estimateMs: ESTIMATES_MS.apply,
    });
    return { kind: 'same' };
  }
  if (
    state.verdict === 'differs' ||
    offerConsent(draft, 'install', node, `${node} reboots into ${installer}, which it may already be running`)
  )
    return { kind: 'differs', drift };
  draft.differences.push({
    node,
    differences: driftDifferences(drift),
    confirm: [`install:${node}`],
    why: `Ichor cannot tell whether this installer is the one that was installed. ${confirmText([`install:${node}`])} installs it, with a reboot; \`--confirm adopt:NODE/installer\` records it as already installed`,
  });
  return { kind: 'same' };
}
