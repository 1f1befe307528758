/** Rules of the time sources, in TimeSyncConfig and in v1alpha1 (Talos' `config/types/network/time_sync.go`). */
import { isIpAddress, quote } from '../checks.ts';
import { at, integer, isSet, isTrue, items, text, type Field } from '../field.ts';
import { sincePatch, type RuleContext } from '../rule.ts';

export function timeSync(document: Field, context: RuleContext): void {
  const timeout = at(document, 'bootTimeout');
  if (integer(timeout) < 0) context.error(timeout, 'bootTimeout cannot be negative');
  if (isSet(at(document, 'ntp')) && isSet(at(document, 'ptp')))
    context.error(at(document, 'ptp'), 'ntp and ptp are mutually exclusive');

  const usesNts = isTrue(at(document, 'ntp', 'useNTS'));
  for (const server of items(at(document, 'ntp', 'servers'))) {
    if (usesNts && isIpAddress(text(server))) context.error(server, 'NTS requires host names, not IP addresses');
    if (isDevice(server) && checksDevices(context)) context.error(server, 'a PTP device belongs under ptp.devices');
  }

  ptpDevices(items(at(document, 'ptp', 'devices')), context);
}

/** The old form lists PTP devices among the servers. */
export function legacyTimeServers(servers: Field, context: RuleContext): void {
  ptpDevices(items(servers).filter(isDevice), context);
}

function ptpDevices(devices: readonly Field[], context: RuleContext): void {
  for (const device of checksDevices(context) ? devices : []) {
    if (!/^\/dev\/ptp[^/]*$/.test(text(device)))
      context.error(device, `${quote(text(device))} is not a PTP device such as /dev/ptp0`);
  }
}

function isDevice(server: Field): boolean {
  return text(server).startsWith('/dev/');
}

function checksDevices(context: RuleContext): boolean {
  return sincePatch(context, { '1.13': 11, '1.14': 3 });
}
