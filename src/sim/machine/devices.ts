/**
 * Decides which devices work, and derives their modules and kernel log lines. A device works if the running image has its driver and, for
 * drivers that do not autoload, the config lists it.
 */
import type { DeviceDefinition } from '../definition.ts';
import { configsOfBoot } from './remembered.ts';
import type { RunningView } from './resources/resource.ts';

/** The extensions of the running image, without the `siderolabs/` prefix. */
export function runningExtensions({ run }: Pick<RunningView, 'run'>): readonly string[] {
  return (run.image.extensions ?? []).map((name) => name.replace(/^siderolabs\//, ''));
}

export function hasDriver(view: RunningView, device: DeviceDefinition): boolean {
  const { extension, firmware, isListedOnly, driver } = device;
  if (firmware === undefined && extension !== undefined && !runningExtensions(view).includes(extension)) return false;
  return isListedOnly !== true || listedModules(view).includes(driver);
}

export function devicesWithDriver(view: RunningView): readonly DeviceDefinition[] {
  return (view.machine.definition.devices ?? []).filter((device) => hasDriver(view, device));
}

/** The configured modules that the image contains, plus the drivers of working devices. */
export function loadedModules(view: RunningView): readonly string[] {
  return [...new Set([...listedModules(view), ...devicesWithDriver(view).map(({ driver }) => driver)])].toSorted();
}

/** The extension that provides each kernel module. Unlisted modules are assumed to be in the base image. */
const MODULE_OWNERS: Readonly<Record<string, RegExp>> = {
  nvidia: /^(nvidia-open-gpu-kernel-modules|nonfree-kmod-nvidia)-/,
  nvidia_uvm: /^(nvidia-open-gpu-kernel-modules|nonfree-kmod-nvidia)-/,
  nvidia_drm: /^(nvidia-open-gpu-kernel-modules|nonfree-kmod-nvidia)-/,
  nvidia_modeset: /^(nvidia-open-gpu-kernel-modules|nonfree-kmod-nvidia)-/,
  drbd: /^drbd$/,
  drbd_transport_tcp: /^drbd$/,
  zfs: /^zfs$/,
  nfsd: /^nfsd$/,
  btrfs: /^btrfs$/,
  thunderbolt: /^thunderbolt$/,
  thunderbolt_net: /^thunderbolt$/,
  cx23885: /^dvb-cx23885$/,
  uvcvideo: /^v4l-uvc-drivers$/,
  snd_usb_audio: /^usb-audio-drivers$/,
  tenstorrent: /^tenstorrent$/,
};

function listedModules(view: RunningView): readonly string[] {
  const extensions = runningExtensions(view);
  const listed = configsOfBoot(view.run).flatMap(({ kernelModules }) =>
    kernelModules.map((name) => name.replaceAll('-', '_')),
  );

  return listed.filter((name) => {
    const owner = MODULE_OWNERS[name];
    return owner === undefined || extensions.some((extension) => owner.test(extension));
  });
}

/** The kernel's boot messages about the machine's devices, with the real texts (drivers/base/firmware_loader/main.c, amdgpu_ttm.c). */
export function deviceLog(view: RunningView): readonly string[] {
  const extensions = runningExtensions(view);
  const devices = view.machine.definition.devices ?? [];

  return [
    ...(extensions.includes('intel-ucode') || extensions.includes('amd-ucode')
      ? ['microcode: Current revision: 0x0000012f']
      : []),
    ...devices.flatMap(({ address, driver, extension, firmware }) =>
      firmware === undefined || extension === undefined || extensions.includes(extension)
        ? []
        : [`${driver} ${address}: Direct firmware load for ${firmware} failed with error -2`],
    ),
    ...devicesWithDriver(view).flatMap(({ address, driver }) => {
      if (driver === 'amdgpu') return [`[drm] amdgpu: 131072M of GTT memory ready.`];
      return driver === 'i915' ? [`i915 ${address}: [drm] GT0: GuC firmware i915/adlp_guc_70.bin version 70.44.1`] : [];
    }),
  ];
}
