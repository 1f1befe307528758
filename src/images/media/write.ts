/** Writes an image to a USB stick. The device is checked again just before writing, opened exclusively, and read back to compare hashes. */
import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { access, open, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { IchorError, messageOf } from '../../base/errors.ts';
import { fieldsOf } from '../../base/record.ts';
import type { Clock } from '../../base/system.ts';
import { contentProblem } from '../cache/content.ts';
import { createMeter } from '../cache/meter.ts';
import type { DownloadProgress } from '../cache/meter.ts';
import { describeBlockDevice, readBlockDevices, refuseUnfitMedia } from './block-device.ts';
import type { BlockDevice, MediaRules, RunProgram } from './block-device.ts';

export interface WriteMediaRequest {
  readonly imagePath: string;
  /** The device as it was shown to the user. */
  readonly device: BlockDevice;
  /** The text that the person typed: must be the device's name or path. */
  readonly confirmation: string;
  readonly rules?: Omit<MediaRules, 'imageBytes'>;
  readonly onProgress?: (phase: 'write' | 'verify', progress: DownloadProgress) => void;
  readonly signal?: AbortSignal;
}

export interface WrittenMedia {
  readonly device: string;
  readonly sizeBytes: number;
  /** The hash of the data read back, which equals the image's hash. */
  readonly sha256: string;
  /** False if the kernel's buffers could not be dropped, so verification may have read from memory. */
  readonly wasReadFromDevice: boolean;
}

export interface MediaDependencies {
  readonly run: RunProgram;
  readonly clock: Clock;
}

const CHUNK_BYTES = 4 * 2 ** 20;

export async function writeMedia(deps: MediaDependencies, request: WriteMediaRequest): Promise<WrittenMedia> {
  const { imagePath, device } = request;
  const { size } = await stat(imagePath);
  await checkImage(imagePath);
  checkConfirmation(request);
  await checkDevice(deps, request, size);
  const written = await copy(deps, request, size);
  const wasReadFromDevice = await dropBuffers(deps.run, device.path);
  const read = await hashDevice(deps, request, size);
  if (read !== written) {
    throw new IchorError('failed', `${device.path} returned data that differs from what was written`, {
      hint: 'The USB drive is faulty, or smaller than it reports: use another one.',
    });
  }

  return { device: device.path, sizeBytes: size, sha256: read, wasReadFromDevice };
}

async function checkImage(path: string): Promise<void> {
  const iso = await contentProblem(path, 'iso');
  const disk = await contentProblem(path, 'disk');
  const head = await headOf(path);
  const isCompressed =
    /\.(?:xz|zst|gz|zip)$/.test(path) || /^(?:fd377a585a00|28b52ffd|1f8b)/.test(head.toString('hex'));
  if (isCompressed)
    throw new IchorError('invalid-input', `${path} is compressed`, { hint: 'Unpack it first, or write the ISO.' });

  // These formats are for hypervisors. Firmware cannot boot them from a USB drive.
  if (head.toString('latin1', 0, 4) === 'QFI\xFB' || head.toString('latin1', 257, 262) === 'ustar')
    throw new IchorError('invalid-input', `${path} is an image for virtual machines (QCOW2 or OVA)`, {
      hint: 'A USB stick needs an ISO or a raw disk image.',
    });

  if (iso !== undefined && disk !== undefined)
    throw new IchorError('invalid-input', `${path} ${iso}`, {
      hint: 'A USB stick needs an ISO or an unpacked disk image.',
    });
}

async function headOf(path: string): Promise<Buffer> {
  await using file = await open(path, 'r');
  const head = Buffer.alloc(512);
  await file.read(head, 0, head.length, 0);

  return head;
}

export function checkConfirmation({ device, confirmation }: Pick<WriteMediaRequest, 'device' | 'confirmation'>): void {
  if (confirmation === device.path || confirmation === device.name) return;
  throw new IchorError(
    'refused',
    `writing to ${describeBlockDevice(device)} destroys its data, and was not confirmed`,
    { hint: `Type its name: ${device.name}` },
  );
}

/** Checks the device again, because the USB drive may have been unplugged and its name reused. */
async function checkDevice(
  { run }: MediaDependencies,
  { device, rules }: WriteMediaRequest,
  imageBytes: number,
): Promise<void> {
  const now = (await readBlockDevices(run)).find(({ path }) => path === device.path);
  if (now === undefined)
    throw new IchorError('world-moved', `${device.path} is gone`, { hint: 'List the devices again.' });

  const isSame = now.serial === device.serial && now.model === device.model && now.sizeBytes === device.sizeBytes;
  if (!isSame)
    throw new IchorError('world-moved', `${device.path} is now a different device: ${describeBlockDevice(now)}`, {
      hint: 'List the devices again.',
    });

  refuseUnfitMedia(now, { ...rules, imageBytes });
}

async function copy(
  { clock }: MediaDependencies,
  { imagePath, device, onProgress, signal }: WriteMediaRequest,
  size: number,
): Promise<string> {
  await using source = await open(imagePath, 'r');

  // O_EXCL without O_CREAT: the kernel refuses a block device that is mounted or otherwise claimed (open(2)).
  await using target = await openDevice(device.path, constants.O_WRONLY | constants.O_EXCL);

  const meter = createMeter(clock, { startBytes: 0, totalBytes: size }, (progress) => onProgress?.('write', progress));
  const hash = createHash('sha256');
  const stop = { signal, why: 'stopped while writing: the USB drive is not usable now' };

  for await (const { chunk, position } of chunks(source, size, stop)) {
    hash.update(chunk);
    await writeAll(target, chunk, position);
    meter.add(chunk.length);
  }

  await target.sync();
  meter.end();
  return hash.digest('hex');
}

async function hashDevice(
  { clock }: MediaDependencies,
  { device, onProgress, signal }: WriteMediaRequest,
  size: number,
): Promise<string> {
  await using source = await openDevice(device.path, constants.O_RDONLY);

  const meter = createMeter(clock, { startBytes: 0, totalBytes: size }, (progress) => onProgress?.('verify', progress));
  const hash = createHash('sha256');
  const stop = { signal, why: 'stopped while reading back: the USB drive has not been verified' };

  for await (const { chunk } of chunks(source, size, stop)) {
    hash.update(chunk);
    meter.add(chunk.length);
  }

  meter.end();
  return hash.digest('hex');
}

async function* chunks(
  file: FileHandle,
  size: number,
  { signal, why }: { readonly signal: AbortSignal | undefined; readonly why: string },
): AsyncGenerator<{ readonly chunk: Buffer; readonly position: number }> {
  const buffer = Buffer.alloc(CHUNK_BYTES);
  let position = 0;

  while (position < size) {
    if (signal?.aborted === true) throw new IchorError('interrupted', why, { hint: 'Write the image again.' });
    const { bytesRead } = await file.read(buffer, 0, Math.min(CHUNK_BYTES, size - position), position);
    if (bytesRead === 0) throw new IchorError('failed', `the read ended after ${position} of ${size} bytes`);
    yield { chunk: buffer.subarray(0, bytesRead), position };
    position += bytesRead;
  }
}

async function writeAll(file: FileHandle, chunk: Buffer, position: number): Promise<void> {
  let done = 0;
  while (done < chunk.length) {
    const { bytesWritten } = await file.write(chunk, done, chunk.length - done, position + done);
    done += bytesWritten;
  }
}

/** True if this user may not write the device and read it back. It is not opened, since udev rescans a disk that was open for writing. */
export function needsRoot(path: string): Promise<boolean> {
  return access(path, constants.R_OK | constants.W_OK).then(() => false, isDenied);
}

function isDenied(reason: unknown): boolean {
  return ['EACCES', 'EPERM'].includes(String(fieldsOf(reason)['code']));
}

async function openDevice(path: string, flags: number): Promise<FileHandle> {
  try {
    return await open(path, flags);
  } catch (reason) {
    if (fieldsOf(reason)['code'] === 'EBUSY')
      throw new IchorError('refused', `${path} is in use`, {
        cause: reason,
        hint: 'Unmount all partitions of the device first.',
      });

    if (isDenied(reason))
      throw new IchorError('permission-denied', `you do not have permission to open ${path}`, {
        cause: reason,
        hint: 'Run the command as root, or write the ISO by other means.',
      });

    throw new IchorError('failed', `${path} cannot be opened: ${messageOf(reason)}`, { cause: reason });
  }
}

/** Flushes the kernel's buffers, so that verification reads from the USB drive. */
async function dropBuffers(run: RunProgram, path: string): Promise<boolean> {
  try {
    await run('blockdev', ['--flushbufs', path]);
    return true;
  } catch {
    return false;
  }
}
