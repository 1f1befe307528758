/** Compares what the file says of a machine with what was seen of it, or with what another revision of the file says. */
interface Identity {
  readonly macs: readonly string[];
  readonly uuid?: string;
  readonly serial?: string;
}

/** For each of MAC, UUID and serial number that both know: whether it is the same. An earlier file may name fewer of them. */
export function identityAgreements(wanted: Identity, machine: Identity): readonly boolean[] {
  const macs = new Set(machine.macs.map((mac) => mac.toLowerCase()));
  return [
    ...(wanted.macs.length > 0 && macs.size > 0 ? [wanted.macs.some((mac) => macs.has(mac.toLowerCase()))] : []),
    ...(wanted.uuid && machine.uuid ? [wanted.uuid.toLowerCase() === machine.uuid.toLowerCase()] : []),
    ...(wanted.serial && machine.serial ? [wanted.serial === machine.serial] : []),
  ];
}

/** The address decides only where both know none of them. */
export function isSameMachine(agreements: readonly boolean[], isSameAddress: boolean): boolean {
  return agreements.length > 0 ? !agreements.includes(false) : isSameAddress;
}
