/** Made-up PCI devices for simulated machines, one for each hardware name in the spec. */
import type { DeviceDefinition } from './definition.ts';

type Device = Omit<DeviceDefinition, 'address'>;

const AMD_FILES = ['/dev/kfd', '/dev/dri/card0', '/dev/dri/renderD128'] as const;
const DRI_FILES = ['/dev/dri/card0', '/dev/dri/renderD128'] as const;
const amdGpu = (productId: string, classId = '0300'): Device => ({
  vendorId: '1002',
  productId,
  classId,
  driver: 'amdgpu',
  extension: 'amdgpu',
  files: AMD_FILES,
});
/** An NVIDIA card. Turing and newer cards work with both the open and the proprietary extensions; pass `extension` to require one. */
const nvidia = (productId: string, extension?: string): Device => ({
  vendorId: '10de',
  productId,
  classId: '0302',
  driver: 'nvidia',
  extension,
  isListedOnly: true,
  files: ['/dev/nvidia0', '/proc/driver/nvidia/version'],
});

const DEVICES: Readonly<Record<string, Device>> = {
  'amd-gpu': amdGpu('744c'),
  'amd-apu': amdGpu('15bf'),
  'amd-strix-halo': amdGpu('1586', '0380'),
  'intel-gpu': {
    vendorId: '8086',
    productId: '46d1',
    classId: '0300',
    driver: 'i915',
    extension: 'i915',
    files: DRI_FILES,
  },
  'intel-arc': {
    vendorId: '8086',
    productId: '56a0',
    classId: '0300',
    driver: 'i915',
    extension: 'i915',
    files: DRI_FILES,
  },
  'intel-xe': {
    vendorId: '8086',
    productId: 'e20b',
    classId: '0300',
    driver: 'xe',
    extension: 'xe',
    files: DRI_FILES,
  },
  'intel-npu': {
    vendorId: '8086',
    productId: '7d1d',
    classId: '1200',
    driver: 'intel_vpu',
    extension: 'intel-npu',
    files: ['/dev/accel/accel0'],
  },
  'nvidia-production': nvidia('26b5'),
  'nvidia-lts': nvidia('26b5'),
  'nvidia-legacy': nvidia('1db4', 'nonfree-kmod-nvidia-lts'),
  'nvidia-nvswitch': nvidia('2330'),
  'nvidia-gb10': nvidia('2e12', 'nonfree-kmod-nvidia-production'),
  'realtek-nic': {
    vendorId: '10ec',
    productId: '8125',
    classId: '0200',
    driver: 'r8169',
    extension: 'realtek-firmware',
    firmware: 'rtl_nic/rtl8125b-2.fw',
  },
  'intel-e810': {
    vendorId: '8086',
    productId: '1592',
    classId: '0200',
    driver: 'ice',
    extension: 'intel-ice-firmware',
    firmware: 'intel/ice/ddp/ice.pkg',
  },
  coral: {
    vendorId: '1ac1',
    productId: '089a',
    classId: '0880',
    driver: 'apex',
    extension: 'gasket-driver',
    files: ['/dev/apex_0'],
  },
  hailo: {
    vendorId: '1e60',
    productId: '2864',
    classId: '1200',
    driver: 'hailo',
    extension: 'hailort',
    files: ['/dev/hailo0'],
  },
  tenstorrent: {
    vendorId: '1e52',
    productId: '401e',
    classId: '1200',
    driver: 'tenstorrent',
    extension: 'tenstorrent',
    files: ['/dev/tenstorrent/0'],
  },
  'dvb-cx23885': {
    vendorId: '14f1',
    productId: '8852',
    classId: '0400',
    driver: 'cx23885',
    extension: 'dvb-cx23885',
    isListedOnly: true,
    files: ['/dev/dvb/adapter0'],
  },
  zfs: { vendorId: '', productId: '', classId: '', driver: 'zfs', extension: 'zfs', files: ['/dev/zfs'] },
  'usb-camera': {
    vendorId: '',
    productId: '',
    classId: '',
    driver: 'uvcvideo',
    extension: 'v4l-uvc-drivers',
    files: ['/dev/video0'],
  },
};

/** Returns the PCI devices for these hardware names, in order. Names without a device are skipped. */
export function devicesFor(hardware: readonly string[]): readonly DeviceDefinition[] {
  const devices = hardware.flatMap((name) => DEVICES[name] ?? []);
  return devices.map((device, index) => ({ address: `0000:c${(index + 1).toString(16)}:00.0`, ...device }));
}
