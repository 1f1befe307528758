import { execFile } from 'node:child_process';
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { promisify } from 'node:util';
import { realEnvironment } from '../../../app/environment/environment.ts';
import { IchorError } from '../../../base/errors.ts';
import {
  describeBlockDevice,
  mediaRefusals,
  readBlockDevices,
  type BlockDevice,
  type RunProgram,
} from '../../../images/media/block-device.ts';
import { writeMedia } from '../../../images/media/write.ts';
import { wallClock } from '../../../base/system.ts';
import type { IchorContext } from '../../context.ts';
import { openImageFetcher } from '../../image-fetcher.ts';
import { print, printJson, say } from '../../output.ts';
import type { UsbFlags } from './route.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { factoryHost } from '../../../images/node-image.ts';
import { selectImage } from './select.ts';

const execute = promisify(execFile);

const run: RunProgram = async (command, args) => (await execute(command, [...args], { maxBuffer: 2 ** 24 })).stdout;

export async function runUsb(this: IchorContext, flags: UsbFlags, name?: string): Promise<void> {
  const { cluster, node } = await selectImage(this, flags, name);
  const devices = await readBlockDevices(run);
  if (flags.device === undefined) return listDevices(this, flags, devices);
  const device = devices.find(({ path }) => path === flags.device);
  if (device === undefined)
    throw new IchorError('not-found', `there is no disk ${flags.device}`, {
      hint: `There are ${devices.map(({ path }) => path).join(', ')}.`,
    });
  // A USB drive is real hardware: it never gets a simulated image.
  const environment = realEnvironment(this);
  const imagePath =
    flags.image === undefined
      ? (await openImageFetcher(this, environment, flags.confirm)(cluster, node, 'iso')).path
      : resolve(this.cwd, flags.image);
  const { size } = await stat(imagePath);
  const refusals = mediaRefusals(device, { imageBytes: size });
  if (refusals.length > 0)
    throw new IchorError('refused', `refusing to write to ${device.path}: ${refusals.join('; ')}`, {
      hint: 'Without --device, the command lists the usable disks.',
    });
  say(this, `${describeBlockDevice(device)}\nAll data on this device will be lost.`);
  const given = flags.confirm?.filter((word) => word.replace(/^publish:/, '') !== factoryHost(node)) ?? [];
  const confirmation = given[0]?.replace(/^erase:/, '') ?? (await promptForDeviceName(this, device));
  const written = await writeMedia(
    { run, clock: wallClock },
    { imagePath, device, confirmation, onProgress: progress(this), signal: this.signal },
  );
  if (flags.output === 'json') return printJson(this, { node: name ?? node.name, image: imagePath, ...written });
  say(
    this,
    written.wasReadFromDevice
      ? `Written and read back: ${written.sizeBytes} bytes, SHA-256 ${written.sha256}.`
      : `Written, but Ichor cannot tell whether it read back the USB drive or a cached copy. Unplug the drive, plug it in again, and compare it with the image.`,
  );
}

function listDevices(context: IchorContext, flags: UsbFlags, devices: readonly BlockDevice[]): void {
  const usable = devices.filter((device) => mediaRefusals(device, { imageBytes: 0 }).length === 0);
  if (flags.output === 'json')
    return printJson(context, {
      devices: devices.map((device) => ({ ...device, refusals: mediaRefusals(device, { imageBytes: 0 }) })),
    });
  if (usable.length === 0) return say(context, 'There is no removable disk that may be written to.');
  print(context, usable.map(describeBlockDevice).join('\n'));
  say(context, 'Choose one with --device.');
}

async function promptForDeviceName(context: IchorContext, device: BlockDevice): Promise<string> {
  if (context.process.stderr.isTTY !== true || !process.stdin.isTTY)
    throw new IchorError('refused', 'there is no terminal to ask for the name of the device', {
      hint: `Add --confirm ${shellWord(`erase:${device.name}`)}.`,
    });
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return (await terminal.question(`Type ${device.name} to write to it: `, { signal: context.signal })).trim();
  } finally {
    terminal.close();
  }
}

function progress(
  context: IchorContext,
): (phase: 'write' | 'verify', progress: { receivedBytes: number; totalBytes?: number | undefined }) => void {
  let shown = '';
  return (phase, { receivedBytes, totalBytes }) => {
    const tenth = totalBytes === undefined ? 0 : Math.floor((receivedBytes / totalBytes) * 10);
    const text = `  ${phase === 'write' ? 'written' : 'read back'} ${tenth * 10} %`;
    if (text === shown) return;
    shown = text;
    say(context, text);
  };
}
