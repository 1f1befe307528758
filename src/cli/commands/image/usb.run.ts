import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { outputOf, runProgram } from '../../../base/program.ts';
import { realEnvironment } from '../../../app/environment/environment.ts';
import type { FetchImage } from '../../../app/netboot/host.ts';
import { IchorError } from '../../../base/errors.ts';
import {
  describeBlockDevice,
  mediaCure,
  mediaRefusals,
  readBlockDevices,
  refuseUnfitMedia,
  type BlockDevice,
  type RunProgram,
} from '../../../images/media/block-device.ts';
import { checkConfirmation, needsRoot, writeMedia } from '../../../images/media/write.ts';
import { wallClock } from '../../../base/system.ts';
import type { IchorContext } from '../../context.ts';
import { openImageFetcher } from '../../image-fetcher.ts';
import { print, printJson, say } from '../../output.ts';
import type { UsbFlags } from './route.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { factoryHost } from '../../../images/node-image.ts';
import { selectImage } from './select.ts';
import { downloadCommand, sudoCommand, type UsbOrder } from './usb-commands.ts';

/** What the command uses of this computer. */
export interface UsbSystem {
  readonly run: RunProgram;
  readonly needsRoot: (path: string) => Promise<boolean>;
  readonly fetchImage: FetchImage;
}

/** Before the download, the image's size is unknown. */
const ANY_IMAGE = { imageBytes: 0 };

export function runUsb(this: IchorContext, flags: UsbFlags, name?: string): Promise<void> {
  return writeUsb(this, flags, name, {
    run: async (command, args) => outputOf(await runProgram(command, args, { maxOutputBytes: 2 ** 24 })),
    needsRoot,
    // A USB drive is real hardware: it never gets a simulated image.
    fetchImage: openImageFetcher(this, realEnvironment(this), flags.confirm),
  });
}

/** Checks the drive, the permission and the consent before it downloads. `writeMedia` checks the drive again afterwards. */
export async function writeUsb(
  context: IchorContext,
  flags: UsbFlags,
  name: string | undefined,
  system: UsbSystem,
): Promise<void> {
  const { cluster, node } = await selectImage(context, flags, name);
  const { confirm = [] } = flags;
  const publish = confirm.filter((word) => word === `publish:${factoryHost(node)}`);
  const erase = confirm.filter((word) => !publish.includes(word));
  const order = { flags, name, consents: { publish, erase }, hasWorld: Boolean(context.env['ICHOR_WORLD']) };
  const devices = await readBlockDevices(system.run, downloadCommand(order));
  if (flags.device === undefined) return listDevices(context, order, devices, system);

  const device = findDevice(devices, flags.device);
  const own = flags.image === undefined ? undefined : await findImage(context, flags.image);
  refuseUnfitMedia(device, own ?? ANY_IMAGE);
  if (await system.needsRoot(device.path))
    throw new IchorError('permission-denied', `you do not have permission to write to ${device.path}`, {
      hint: `Nothing was downloaded or written. Run:\n    ${sudoCommand(order, device.path)}`,
    });

  say(context, `${describeBlockDevice(device)}\nAll data on this device will be lost.`);
  const confirmation = erase[0]?.replace(/^erase:/, '') ?? (await promptForDeviceName(context, device));
  checkConfirmation({ device, confirmation });
  const imagePath = (own ?? (await system.fetchImage(cluster, node, 'iso'))).path;
  const written = await writeMedia(
    { run: system.run, clock: wallClock },
    { imagePath, device, confirmation, onProgress: progress(context), signal: context.signal },
  );
  if (flags.output === 'json') return printJson(context, { node: name ?? node.name, image: imagePath, ...written });

  say(
    context,
    written.wasReadFromDevice
      ? `Written and read back: ${written.sizeBytes} bytes, SHA-256 ${written.sha256}.`
      : `Written, but Ichor cannot tell whether it read back the USB drive or a cached copy. Unplug the drive, plug it in again, and compare it with the image.`,
  );
}

function findDevice(devices: readonly BlockDevice[], wanted: string): BlockDevice {
  const device = devices.find(({ path }) => path === wanted);
  if (device !== undefined) return device;

  const whole = devices.find(
    ({ isRemovable, children }) => isRemovable && children.some(({ path }) => path === wanted),
  );
  throw new IchorError('not-found', `there is no disk ${wanted}`, {
    hint:
      whole === undefined
        ? 'Without --device, the command lists the removable drives.'
        : `That is a partition. The image needs the whole drive, which is ${whole.path}.`,
  });
}

async function findImage({ cwd }: IchorContext, file: string): Promise<{ path: string; imageBytes: number }> {
  const path = resolve(cwd, file);
  const found = await stat(path);

  // The name is empty if the download in the printed `sudo` line has failed.
  if (found.isDirectory())
    throw new IchorError('invalid-input', `--image ${shellWord(file)} is not a file`, {
      hint: 'Nothing was written. Give it the path of an ISO, which `ichor image download` prints.',
    });

  return { path, imageBytes: found.size };
}

async function listDevices(
  context: IchorContext,
  order: UsbOrder,
  devices: readonly BlockDevice[],
  system: UsbSystem,
): Promise<void> {
  const judged = devices.map((device) => ({ ...device, refusals: mediaRefusals(device, ANY_IMAGE) }));
  if (order.flags.output === 'json') return printJson(context, { devices: judged });

  const removable = judged.filter(({ isRemovable }) => isRemovable);
  if (removable.length === 0) return say(context, 'There is no removable drive. Plug one in, and run this again.');

  for (const device of removable) {
    const { path, refusals } = device;
    print(context, describeBlockDevice(device));
    if (refusals.length > 0) print(context, `  Not usable: ${refusals.join('; ')}.\n  ${mediaCure(device, ANY_IMAGE)}`);
    else if (await system.needsRoot(path))
      print(context, `  Writing it needs root. To erase it and write the image, run:\n    ${sudoCommand(order, path)}`);
    else print(context, `  To erase it and write the image, add --device ${shellWord(path)}`);
  }
}

async function promptForDeviceName(context: IchorContext, device: BlockDevice): Promise<string> {
  if (context.process.stderr.isTTY !== true || !process.stdin.isTTY)
    throw new IchorError('refused', 'there is no terminal to ask for the name of the device', {
      hint: `Add --confirm ${shellWord(`erase:${device.name}`)}.`,
    });

  using terminal = createInterface({ input: process.stdin, output: process.stderr });
  return (await terminal.question(`Type ${device.name} to write to it: `, { signal: context.signal })).trim();
}

function progress(
  context: IchorContext,
): (phase: 'write' | 'verify', progress: { receivedBytes: number; totalBytes?: number }) => void {
  let shown = '';
  return (phase, { receivedBytes, totalBytes }) => {
    const tenth = totalBytes === undefined ? 0 : Math.floor((receivedBytes / totalBytes) * 10);
    const text = `  ${phase === 'write' ? 'written' : 'read back'} ${tenth * 10} %`;
    if (text === shown) return;
    shown = text;
    say(context, text);
  };
}
