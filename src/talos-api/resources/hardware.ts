/** The hardware of the machine: its processors and the devices on its PCI bus. */
import * as z from 'zod';
import { count, defineKind, text, type ResourceKind } from './kind.ts';

export interface Processor {
  readonly manufacturer: string;
}

export const processorKind: ResourceKind<Processor> = defineKind({
  namespace: 'hardware',
  type: 'Processors.hardware.talos.dev',
  schema: z.object({ manufacturer: text }),
  map: (spec) => spec,
});

export interface ProcessorModel {
  readonly model: string;
  /** 0 for an empty socket. */
  readonly cores: number;
  readonly threads: number;
}

export const processorModelKind: ResourceKind<ProcessorModel> = defineKind({
  namespace: processorKind.namespace,
  type: processorKind.type,
  schema: z.object({ productName: text, coreCount: count, threadCount: count }),
  map: (spec) => ({ model: spec.productName.trim(), cores: spec.coreCount, threads: spec.threadCount }),
});

/** The numbers are hexadecimal, as `lspci -n` prints them. */
export interface PciDevice {
  /** Class and subclass: `0300` is a VGA controller. */
  readonly classId: string;
  readonly vendorId: string;
  readonly productId: string;
}

export const pciDeviceKind: ResourceKind<PciDevice> = defineKind({
  namespace: 'hardware',
  type: 'PCIDevices.hardware.talos.dev',
  schema: z.object({ class_id: text, subclass_id: text, vendor_id: text, product_id: text }),
  map: (spec) => ({
    classId: digits(spec.class_id) + digits(spec.subclass_id),
    vendorId: digits(spec.vendor_id),
    productId: digits(spec.product_id),
  }),
});

function digits(number: string): string {
  return number.replace(/^0x/, '').toLowerCase();
}
