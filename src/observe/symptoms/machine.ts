/** Problems that Talos' controllers report: volumes, time, labels, and its own diagnostics. */
import { LOCKED_VOLUME } from '../../catalog/locked-volume.ts';
import { isRefusedToKubelets } from '../../spec/lint/registration.ts';
import { readAll, readOne } from '../../talos-api/resources/kind.ts';
import { nodeLabelKind } from '../../talos-api/resources/kubernetes.ts';
import { machineStatusKind } from '../../talos-api/resources/machine-status.ts';
import { diagnosticKind } from '../../talos-api/resources/runtime.ts';
import { volumeStatusKind } from '../../talos-api/resources/volumes.ts';
import { condenseMessage, readLog, removeEscapes, type NodeProblem, type ProblemSource } from './problem.ts';
import { usesNtsKind } from '../../talos-api/resources/time.ts';
import { timeHint } from '../../catalog/time.ts';
import { hasControlPlaneServices } from './service-start.ts';
import { unlessNotPermitted } from '../../base/not-permitted.ts';

const CONTROLLERS = { id: 'controller-runtime' };

/** Talos reports STATE as failed from the first config until the installer has written the system disk. */
export function waitsForInstall(volumeError: string): boolean {
  return volumeError.includes('no such attribute(s): system_disk');
}

/** Reports failures of Talos' system volumes, which block the boot. */
export async function readVolumeProblems({ session, options }: ProblemSource): Promise<readonly NodeProblem[]> {
  if ((await readOne(session, machineStatusKind, undefined, options))?.stage === 'running') return [];
  return (await readAll(session, volumeStatusKind, options))
    .filter(
      ({ id, phase, errorMessage }) => /^[A-Z]+$/.test(id) && phase === 'failed' && !waitsForInstall(errorMessage),
    )
    .map(({ id, errorMessage }) => ({
      kind: 'volume',
      message: `volume ${id} has failed: ${condenseMessage(errorMessage)}`,
      hint: errorMessage.includes(LOCKED_VOLUME.text)
        ? LOCKED_VOLUME.remedy
        : "Check the disk, and the volume's size and disk selector in the cluster file.",
    }));
}

/** `time query error with server "10.5.0.9" {…, "error": "read udp …: i/o timeout"}`. From Talos 1.14 on, the server is a field. */
const TIME_ERROR = /time query error(?: with server |.*"server": ?)"([^"]+)".*"error": ?"((?:[^"\\]|\\.)*)"/;

export async function readTimeProblems(source: ProblemSource): Promise<readonly NodeProblem[]> {
  const status = await readOne(source.session, machineStatusKind, undefined, source.options);
  if (status?.unmet.some(({ name }) => name === 'time') !== true) return [];

  // If several time servers fail, report only the first, so that the message stays the same between polls.
  const [, server, why = ''] =
    (await readLog(source, CONTROLLERS)).map((line) => TIME_ERROR.exec(line)).find(Boolean) ?? [];
  const reason = server === undefined ? '' : ` (time server ${server}: ${condenseMessage(removeEscapes(why))})`;

  return [
    {
      kind: 'time',
      message: `time is not in sync, and etcd and the kubelet wait for that${reason}`,
      hint: timeHint((await readOne(source.session, usesNtsKind, undefined, source.options)) === true),
    },
  ];
}

export async function readDiagnostics({ session, options }: ProblemSource): Promise<readonly NodeProblem[]> {
  return (await readAll(session, diagnosticKind, options)).map(({ id, message }) => ({
    kind: 'diagnostic',
    id,
    message: `${id}: ${message || 'no message'}`,
    hint: `Talos explains it at https://talos.dev/diagnostic/${id}.`,
  }));
}

const LABEL_ERROR = /NodeApplyController.*is not allowed to modify labels: ([\w./, -]+)/;

/** Checks the log against the current labels, since old errors stay in it. Skips control planes, which write their Node as an administrator. */
export async function readLabelProblems(source: ProblemSource): Promise<readonly NodeProblem[]> {
  const { session, options, services } = source;
  if (hasControlPlaneServices(services)) return [];

  // Only an admin may read the labels. That must not hide the node's other problems from a reader.
  const labels = (await readAll(session, nodeLabelKind, options).catch(unlessNotPermitted)) ?? [];
  const wanted = labels.map(({ key }) => key).filter(isRefusedToKubelets);
  if (wanted.length === 0) return [];

  const named = (await readLog(source, CONTROLLERS)).flatMap((line) => LABEL_ERROR.exec(line)?.[1]?.split(', ') ?? []);
  const refused = wanted.filter((key) => named.includes(key));
  if (refused.length === 0) return [];

  return [
    {
      kind: 'label',
      message: `Kubernetes does not let the node set the label ${refused.join(', ')}, so none of its other labels and annotations are applied`,
      hint: 'Remove the label from the cluster file, and set it with kubectl.',
    },
  ];
}
