/**
 * Checks an installer against the machine's firmware. Talos installs an unsigned image under Secure Boot without complaint, and replaces the
 * boot loader too, so the machine then has nothing left to start.
 */
import { IchorError } from '../../base/errors.ts';
import { parseInstallerImage } from '../../images/urls.ts';
import { enforcesSecureBoot, readSecureBoot } from '../../observe/facts/secure-boot.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { installerOf } from '../../talos/effective/storage.ts';
import type { OpenNode } from '../core/step/change-node.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

/** The installer of a first install. The rendered config decides, since a patch may name another one. */
export function installerIn(config: string): string | undefined {
  return installerOf(documentsOf(configValues(config) ?? []));
}

/** An error for an installer that is known to be unsigned, and a notice for a custom one. Empty if the state could not be read. */
export function secureBootFindings(
  node: NodeSpec,
  seen: NodeObservation,
  installer: string | undefined,
): readonly Finding[] {
  return enforcesSecureBoot(seen) ? signatureFindings(node, installer) : [];
}

/** Asks the machine just before its disk is written, since the plan may predate the first contact. */
export async function assertBootable(
  node: NodeSpec,
  { session, options }: OpenNode,
  installer: string | undefined,
): Promise<void> {
  const blocker = signatureFindings(node, installer).find(({ severity }) => severity === 'error');
  if (blocker !== undefined && (await readSecureBoot(session, options)) === true)
    throw new IchorError('refused', blocker.message, { hint: `Nothing was installed. ${blocker.hint}` });
}

function signatureFindings(node: NodeSpec, installer: string | undefined): readonly Finding[] {
  const parsed = installer === undefined ? undefined : parseInstallerImage(installer);
  if (parsed === undefined || (parsed.kind === 'factory' && parsed.secureboot)) return [];
  if (parsed.kind === 'custom')
    return [
      findingAboutNode(node, {
        ...byRule('installer-signature'),
        message: `${node.name} enforces Secure Boot, and Ichor cannot tell whether ${installer} is signed`,
        hint: "The machine starts again only if its firmware trusts the key of that installer's image.",
      }),
    ];

  // The key has no effect on an installer that the file or a patch names.
  const cure =
    node.image.installer === undefined && !node.image.secureboot
      ? `Write \`image: { secureboot: true }\` for ${node.name}. If a patch specifies an installer, that one must be signed too`
      : `Replace ${installer} with a signed installer (\`…-installer-secureboot\`)`;

  return [
    findingAboutNode(node, {
      ...byRule('installer-unsigned'),
      message: `${node.name} enforces Secure Boot, but its installer is not signed, so the machine would not start again`,
      hint: `${cure}. Or turn Secure Boot off in its firmware.`,
    }),
  ];
}
