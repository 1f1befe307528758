/** The state of the kernel: loaded modules, parameters, and the PCI devices that it found. */
import * as z from 'zod';
import { defineKind, flag, text, type ResourceKind } from './kind.ts';

/** An entry of `/proc/modules`, which does not list built-in modules. */
export interface LoadedKernelModule {
  /** The name always uses `_`, even if the config has `-`. */
  readonly name: string;
  readonly state: string;
}

export const loadedKernelModuleKind: ResourceKind<LoadedKernelModule> = defineKind({
  namespace: 'runtime',
  type: 'LoadedKernelModules.runtime.talos.dev',
  schema: z.object({ state: text }).nullish(),
  map: (spec, { id }) => ({ name: id, state: spec?.state ?? '' }),
});

export interface KernelParam {
  /** `proc.sys.net.ipv4.ip_forward` */
  readonly id: string;
  readonly current: string;
  /** The file's text before Talos first wrote it. Talos writes that back when the setting goes. */
  readonly original?: string;
  readonly isUnsupported: boolean;
}

export const kernelParamKind: ResourceKind<KernelParam> = defineKind({
  namespace: 'runtime',
  type: 'KernelParamStatuses.runtime.talos.dev',
  schema: z.object({ current: text, default: text, unsupported: flag }),
  map: (spec, { id }) => ({
    id,
    current: spec.current,
    original: spec.default !== '' ? spec.default : undefined,
    isUnsupported: spec.unsupported,
  }),
});

/** Numbers are lower-case hexadecimal without `0x`. */
export interface PciDevice {
  readonly address: string;
  readonly vendorId: string;
  readonly productId: string;
  /** Class and subclass: `0300`. */
  readonly classId: string;
  readonly vendor: string;
  readonly product: string;
  /** Empty if no driver is bound. */
  readonly driver: string;
}

export const pciDeviceKind: ResourceKind<PciDevice> = defineKind({
  namespace: 'hardware',
  type: 'PCIDevices.hardware.talos.dev',
  schema: z.object({
    class_id: text,
    subclass_id: text,
    vendor_id: text,
    product_id: text,
    vendor: text,
    product: text,
    driver: text,
  }),
  map: (spec, { id }) => ({
    address: id,
    vendorId: normalizeHex(spec.vendor_id),
    productId: normalizeHex(spec.product_id),
    classId: `${normalizeHex(spec.class_id)}${normalizeHex(spec.subclass_id)}`,
    vendor: spec.vendor,
    product: spec.product,
    driver: spec.driver,
  }),
});

function normalizeHex(hexadecimal: string): string {
  return hexadecimal.toLowerCase().replace(/^0x/, '');
}
