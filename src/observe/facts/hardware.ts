/** Finds the hardware profiles of the catalogue that fit a machine, by the devices that it reports. */
import { suggestHardware } from '../../catalog/hardware/hardware.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { pciDeviceKind, processorKind } from '../../talos-api/resources/hardware.ts';
import { readAll, readOne } from '../../talos-api/resources/kind.ts';
import { systemInformationKind } from '../../talos-api/resources/machine.ts';
import { nonEmptyField } from './filled.ts';

export async function readFittingHardware(session: TalosNodeSession, options: CallOptions): Promise<readonly string[]> {
  const [pci, [processor], system] = await Promise.all([
    readAll(session, pciDeviceKind, options),
    readAll(session, processorKind, options),
    readOne(session, systemInformationKind, undefined, options),
  ]);
  return suggestHardware({
    pci,
    ...nonEmptyField('cpuManufacturer', processor?.manufacturer),
    ...nonEmptyField('machineManufacturer', system?.manufacturer),
  }).map(({ name }) => name);
}
