/** Plans for an installer that the file pins. Ichor cannot look into it, and Talos does not report which one was installed. */
import { isContainer } from '../../catalog/platforms.ts';
import { installerDrift, type WantedImage } from '../../images/drift.ts';
import { installerState, installerRecord } from '../../observe/facts/installer.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { driftDifferences, lackedExtensions, type NodeImageDrift, lackedArguments } from '../config/index.ts';
import { requestConsent, offerConsent, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { adoptInstaller } from './steps/adopt-installer.ts';
import { isCustomInstaller } from '../../images/same-installer.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { CatalogFinding } from '../../catalog/finding.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { ownArgumentsText } from '../../images/pinned-image.ts';
import { parseInstallerImage } from '../../images/urls.ts';
import { isInstallerImageChange } from '../../observe/machine-config/inert-differences.ts';
import { enforcesSecureBoot } from '../../observe/facts/secure-boot.ts';
import { shownArgument } from '../../talos/settings/shown.ts';
import { confirmFlag, consentHint, consentReason } from '../core/consent/offer.ts';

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
  const { node } = seen;
  const { installer, talos } = wanted;
  if (isContainer(spec)) return { kind: 'same' };

  const lacked = lackedExtensions(seen, wanted).map(
    (to) => ({ document: 'image', path: 'extensions', change: 'added', to }) as const,
  );

  if (lacked.length > 0)
    draft.differences.push({
      node,
      differences: lacked,
      why: 'the file pins an image without these extensions, so they are not in effect until `image.schematic` or `image.installer` is changed or removed',
    });

  const state = installerState(seen, installer);
  if (state?.verdict === 'same') reportLackedArguments(draft, seen, wanted);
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
    ...consentReason`Ichor cannot tell whether this installer is the one that was installed. ${confirmFlag([`install:${node}`])} installs it, with a reboot. \`--confirm adopt:NODE/installer\` records it as already installed`,
  });

  return { kind: 'same' };
}

/** No step can help, since the node already runs this installer. */
function reportLackedArguments(draft: Draft, seen: NodeObservation, wanted: WantedImage): void {
  const lacked = isCustomInstaller(wanted.installer) ? lackedArguments(seen, wanted) : [];
  if (lacked.length === 0) return;

  draft.differences.push({
    node: seen.node,
    differences: lacked.map((to) => ({ document: 'image', path: 'kernelArgs', change: 'added', to })),
    why: "your installer lacks these kernel arguments: build it with the imager's `--extra-kernel-arg`, and write its new digest or tag",
  });
}

/** Says before the reboot which kernel arguments a custom installer has to bring. */
export function installerArgumentFindings(node: NodeSpec, { installer, listed }: WantedImage): readonly Finding[] {
  const needed = listed?.kernelArgs ?? [];
  if (!isCustomInstaller(installer) || needed.length === 0) return [];

  return [
    findingAboutNode(node, {
      ...byRule('installer-arguments'),
      ...ownArgumentsText(node.name, needed.map(shownArgument)),
    }),
  ];
}

/** Says if an upgrade also changes how the machine boots. The machine's own report counts before the installer that its config names. */
export function installerKindFindings(
  node: NodeSpec,
  { facts }: NodeObservation,
  { installer }: WantedImage,
): readonly Finding[] {
  const to = parseInstallerImage(installer);
  if (to.kind !== 'factory') return [];

  const medium = valueOf(facts.bootMedium);
  const from = parseInstallerImage(valueOf(facts.config)?.differences.find(isInstallerImageChange)?.from ?? installer);
  const wasSigned = enforcesSecureBoot({ facts }) || (from.kind === 'factory' && from.secureboot);
  const platform = medium?.platform ?? (from.kind === 'factory' ? from.platform : undefined);
  const isKnown = from.kind !== 'custom' || enforcesSecureBoot({ facts });
  const changes = [
    isKnown &&
      wasSigned !== to.secureboot && {
        what: to.secureboot
          ? 'from the plain installer to the signed installer for Secure Boot, which boots only by UEFI'
          : 'from the signed installer to the plain one, which does not boot with Secure Boot',
        key: '`image.secureboot`',
      },
    platform !== undefined &&
      platform !== (to.platform ?? platform) && {
        what: `from platform ${platform} to platform ${to.platform}, which decides where Talos looks for its network settings`,
        key: '`platform`',
      },
  ];

  return changes
    .filter((change) => change !== false)
    .map(({ what, key }) =>
      findingAboutNode(node, {
        ...byRule('installer-kind-changes'),
        message: `${node.name}: the upgrade changes ${what}`,
        hint: `If that is not intended, correct ${key}.`,
      }),
    );
}

/** Refuses a new version from the digest that installed the present one. `install:NODE` overrides a wrong record. */
export function staleInstaller(
  draft: Draft,
  seen: NodeObservation,
  { installer, talos }: WantedImage,
): readonly CatalogFinding[] {
  const { node } = seen;
  const record = installerRecord(seen);
  if (record === undefined || record.talos === talos || !isCustomInstaller(installer)) return [];

  const hasDigests = [installer, record.image].every((reference) => reference?.includes('@') === true);
  if (!hasDigests || installerState(seen, installer)?.verdict !== 'same') return [];

  const loss = `${node} reboots into ${installer}, which is recorded as Talos ${record.talos}`;
  if (requestConsent(draft, { action: 'install', subject: node, node, loss, need: 'override' })) return [];

  return [
    {
      ...byRule('installer-stale'),
      message: `${node} got Talos ${record.talos} from the installer with this digest, so it cannot install ${talos}`,
      ...consentHint`Write the digest of your installer for ${talos}. If the node was not installed from this one, add ${confirmFlag([`install:${node}`])}.`,
    },
  ];
}
