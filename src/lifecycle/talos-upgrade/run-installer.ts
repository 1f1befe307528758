/**
 * Writes an upgrade to a node's disk with LifecycleService (Talos 1.13 and later), which does not pull, check etcd, drain or reboot. The
 * installer must succeed at most once per boot: it keeps the default boot entry as the fallback and overwrites the other, so a second run
 * would overwrite the running version (siderolabs/talos bootloader/grub flip, bootloader/sdboot Upgrade).
 */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { OpenNode } from '../core/step/change-node.ts';
import { readLastInstaller, type LastInstaller } from '../../observe/facts/installed-image.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { followsReboot } from '../core/plan/disruption-order.ts';
import type { Obstacle, ObstacleContext } from '../core/step/step-kind.ts';
import type { NodeStep } from '../core/step/step.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { readTalosVersion } from '../../observe/facts/machine.ts';
import type { ImageStore } from '../../talos-api/port.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { securityKind } from '../../talos-api/resources/security.ts';

const REASON_LINES = 3;
const NO_ROLLBACK_HINT =
  'The installer may have deleted the previous image, so `ichor rollback NODE` is not available until an upgrade succeeds. ';
const KEPT_OUTPUT = 2_000;

/**
 * The on-disk image store keeps the installer available if the drain stops an in-cluster registry. With SELinux enforcing, an installer
 * works only from the store in memory, and Talos 1.15 refuses any other. That store can be chosen from Talos 1.13 on.
 */
export async function installerStore({ session, options }: OpenNode): Promise<'system' | 'inmem'> {
  const security = await readOne(session, securityKind, undefined, options);
  if (security?.enforcesSelinux !== true) return 'system';

  return isAtLeastMinor(await readTalosVersion(session, options), '1.13') ? 'inmem' : 'system';
}

/**
 * True if this image is already set for the node's next boot. Throws `in-progress` while an installer is running, such as a killed run's
 * installer. Throws `refused` if a different image is set for the next boot.
 */
export async function isInstalledForNextBoot(node: OpenNode, image: string): Promise<boolean> {
  const last = await readEndedInstaller(node);
  if (last?.isDefault === true && !last.isWritten)
    throw new IchorError(
      'refused',
      `the failed installer of ${last.image} has made that image the default of ${node.name}`,
      {
        hint: `Another upgrade now would overwrite the running version. Run \`ichor rollback ${shellWord(node.name)}\`. Then run this command again.`,
      },
    );

  if (last?.isWritten !== true) return false;
  if (last.image === image) return true;

  const { message, hint } = otherImageInstalled(node.name, last.image);
  throw new IchorError('refused', message, { hint });
}

/** Finds another image that the node has installed for its next boot. Only the pull can compare one that is named by a digest alone. */
export function otherImageObstacles(
  step: NodeStep,
  installer: string,
  { observation, steps }: ObstacleContext,
): readonly Obstacle[] {
  const seen = nodeIn(observation, step.node);
  const image = seen && valueOf(seen.facts.unbootedImage);
  if (image == null || followsReboot(step, steps)) return [];

  const [installed, wanted] = [image, installer].map((name) => /[^/]+:[^/]+$/.exec(name.replace(/@.*/, ''))?.[0]);
  return installed === undefined || wanted === undefined || installed === wanted
    ? []
    : [otherImageInstalled(step.node, image)];
}

function otherImageInstalled(node: string, image: string): { readonly message: string; readonly hint: string } {
  return {
    message: `${node} has ${image} installed, and has not booted it yet`,
    hint: `Another upgrade now would overwrite the running version, which is the fallback. \`ichor reboot ${shellWord(node)}\` boots that image, and \`ichor rollback ${shellWord(node)}\` drops it. Then run this again.`,
  };
}

/**
 * Runs the installer, and resolves once the image is set for the next boot. Talos reports a failed install as an exit code, not as an RPC
 * error.
 */
export async function runInstaller(
  { name, session, options }: OpenNode,
  image: string,
  store: ImageStore,
): Promise<void> {
  let output = '';
  let code: number | undefined;

  // Read the stream to its end, since Talos removes the installer's container after sending the exit code.
  for await (const progress of session.lifecycleUpgrade({ image, store }, options)) {
    // Messages are pieces of the output, not lines.
    if (progress.kind === 'message') output = (output + progress.text).slice(-KEPT_OUTPUT);
    else code = progress.code;
  }

  if (code === undefined) throw new IchorError('unreachable', `the installer on ${name} sent no exit code`);
  if (code !== 0)
    throw new IchorError('failed', `the installer on ${name} failed with exit code ${code}${lastLines(output)}`, {
      hint: `${name} was not rebooted, and runs as before. ${leftOnDisk(output)}No other node is upgraded. Correct the cause, then run this again.`,
    });
}

function leftOnDisk(output: string): string {
  if (output.includes('pre-flight checks failed')) return '';
  return output.includes('failed to install grub')
    ? "The new image is already GRUB's default. Do not reboot the node until `ichor apply` has corrected that. "
    : NO_ROLLBACK_HINT;
}

function lastLines(output: string): string {
  const lines = output.split('\n').flatMap((line) => line.trim() || []);
  return lines.length === 0 ? '' : `: ${lines.slice(-REASON_LINES).join('; ')}`;
}

/** Throws if the node's last installer has failed: its other boot entry is then gone, or is the image that failed. */
export async function assertRollbackPossible(node: OpenNode): Promise<void> {
  const last = await readEndedInstaller(node);
  if (last?.isUnconfirmed === true)
    throw new IchorError(
      'refused',
      `the installer of ${last.image} on ${node.name} was interrupted, and Talos has not logged whether it succeeded`,
      {
        hint: `If it failed, a rollback would boot a half-written image. Run \`ichor reboot ${shellWord(node.name)}\` first. If the node then runs the new image, you can roll it back.`,
      },
    );

  // With the failed image as the default, the other one is the running image.
  if (last?.isWritten !== false || last.isDefault === true) return;

  throw new IchorError(
    'refused',
    `${node.name} may have nothing to roll back to: the installer of ${last.image} failed, and an installer deletes the previous image before it writes the new one`,
    {
      hint: `The node runs as before, and a rollback could boot a half-written image. Set a working image in the cluster file, and run \`ichor apply\`. If only the installer's pre-flight checks failed, \`ichor talosctl ${shellWord(node.name)} -- rollback\` is safe.`,
    },
  );
}

/** Throws `in-progress` while an installer runs. */
async function readEndedInstaller(node: OpenNode): Promise<LastInstaller | undefined> {
  const last = await readLastInstaller(node);
  if (last?.isWritten !== false) return last;
  await throwWhileInstallerRuns(node);
  // The installer may have finished since the log was read.
  return readLastInstaller(node);
}

/** Talos takes its upgrade lock before validating the request, so a request without an image only probes the lock. */
async function throwWhileInstallerRuns({ session, options }: OpenNode): Promise<void> {
  try {
    for await (const _ of session.lifecycleUpgrade({ image: '', store: 'system' }, options));
  } catch (reason) {
    if (!isTalosError(reason, 'invalid-argument')) throw reason;
  }
}
