import { counted } from '../../../base/plural.ts';
import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { describeDisk, readDiskErrors, volumesOn, type DiskErrors } from '../../disk-errors.ts';
import type { NodeEvidence } from '../../evidence.ts';
import { conditional, inspect } from '../../remedy.ts';
import type { Detection, Rule } from '../../rule.ts';
import { crashesOf, isUp } from '../../search.ts';

/** The disk or its file system stays out of use until a reboot, or has lost data. */
const LASTING =
  /Disabling device|Removing after|giving up|disable device|device offline|shut down|Shutting down|read-only|corrupt|CRC error|medium error|Unrecovered|Disk failure|EXT4-fs error|csum failed/i;
/** Other errors count as over after this long. */
const RECENT_MS = 3_600_000;

export const diskErrors: Rule = {
  id: 'disk-errors',
  component: 'disk',
  reads: ['symptoms'],
  title: 'A disk or its file system has had errors in this boot',
  why: 'The disk, its cable, its controller or its power supply is failing. A wipe does not repair that, and erases the remaining data.',
  remedy: [
    inspect('ichor talosctl NODE -- dmesg'),
    ' shows all lines. Copy the data that you need, and wipe nothing yet. Check the cable, and reseat the disk. ',
    conditional('ichor reboot NODE --reboot-mode powercycle'),
    ' resets the disk and remounts its volumes. If the errors return, replace the disk.',
  ],
  texts: {
    assumed: [
      'I/O error, dev',
      'critical medium error, dev',
      'Buffer I/O error on dev',
      'controller is down; will reset',
      'Disabling device after reset failure',
      'XFS (…): …I/O error',
      'Filesystem has been shut down',
      'Metadata corruption detected',
      'EXT4-fs error (device',
    ],
  },
  find: ({ nodes, at }) =>
    nodes.filter(isUp).flatMap((node) => {
      const { disks } = readDiskErrors(node);
      const crashes = crashesOf(node, /^(etcd|kubelet|cri)$/).filter((text) => /input\/output error/i.test(text));
      const system = node.facts.volumes?.find(({ id }) => id === 'EPHEMERAL')?.disk?.replace('/dev/', '');
      const logged = disks.map((one) => detectionOf(one, node, node.now ?? at));

      // Runs do not read the kernel's log, and that may have dropped its lines.
      if (crashes.length === 0 || system === undefined || disks.some(({ device }) => device === system)) return logged;

      return [...logged, detectionOf({ device: system, lines: crashes.map((text) => ({ at, text })) }, node, at)];
    }),
};

function detectionOf({ device, lines }: DiskErrors, node: NodeEvidence, now: number): Detection {
  const volumes = volumesOn(device, node);
  const isLasting = lines.some(({ at, text }) => LASTING.test(text) || now - at < RECENT_MS);

  // Only an error is listed before the advice for a failing service, which may be to wipe.
  const isError = isLasting || (node.problems ?? []).length > 0;
  const shapes = new Map(lines.map(({ text }) => [text.replaceAll(/\w*\d\w*/g, '#'), condenseMessage(text)]));
  const quoted = [...shapes.values()];
  const message = `The disk ${describeDisk(device, node)} has had errors in this boot`;

  return {
    node: node.name,
    subject: device,
    message,
    severity: isError ? 'error' : 'warning',
    produces: !(volumes.includes('EPHEMERAL') && isLasting) ? [] : undefined,
    evidence: [
      ...(quoted.length > 4 ? [...quoted.slice(0, 2), ...quoted.slice(-2)] : quoted),
      ...(lines.length > Math.min(quoted.length, 4) ? [`${counted(lines.length, 'such line')} in all`] : []),
    ],
  };
}
