import { expect, test } from 'vitest';
import { load, SOUND } from '../../../test/support/cluster-file.ts';
import { consoleOf, DEFAULT_POWER } from '../power.ts';

const withPower = (first: string, second = '{}') =>
  load(SOUND.replace('cp-1: {', `cp-1: { power: ${first},`).replace('cp-2: {', `cp-2: { power: ${second},`));

const PLUG = 'address: 10.0.9.5, acRestore: true';

test.each([
  ['{ wol: true, redfish: { address: bmc, credentials: { env: B }, system: "1" } }', '{ wol: true }', []],
  [`{ shelly: { ${PLUG} } }`, `{ shelly: { ${PLUG}, outlet: 1 } }`, []],
  [`{ shelly: { ${PLUG} } }`, `{ shelly: { ${PLUG}, outlet: 0 } }`, ['error power-shared']],
  ['{ ipmi: { address: bmc } }', '{ ipmi: { address: "bmc:623" } }', ['warning power-shared']],
  ['{ tasmota: { address: plug } }', '{}', ['warning power-stays-off']],
  ['{ redfish: { address: "two words" } }', '{}', ['warning power-address']],
  ['{ redfish: { address: bmc, fingerprint: abc } }', '{}', ['warning power-fingerprint']],
  [
    '{ redfish: { address: "http://bmc" } }',
    '{ amt: { address: a, insecure: true } }',
    ['warning power-insecure', 'warning power-insecure'],
  ],
  ['{ pikvm: { address: kvm, credentials: "admin:admin" } }', '{}', ['error secret-as-text']],
])('two nodes with the power settings %s and %s give %j', async (first, second, expected) => {
  const { findings } = await withPower(first, second);

  expect(findings.map(({ severity, rule }) => `${severity} ${rule}`)).toEqual(expected);
});

test.each([
  ['{ redfish: { address: "https://bmc.lan/redfish/v1" } }', 'https://bmc.lan/'],
  ['{ redfish: { address: "fd00::9" } }', 'https://[fd00::9]/'],
  ['{ redfish: { address: bmc }, pikvm: { address: "kvm:8443" } }', 'https://kvm:8443/kvm/'],
  ['{ amt: { address: "http://nuc" } }', 'http://nuc:16992/'],
  ['{ ipmi: { address: bmc } }', 'ipmitool -I lanplus -H bmc -U USER -a sol activate'],
  ['{ ipmi: { address: bmc }, console: "ssh -p 2200 bmc" }', 'ssh -p 2200 bmc'],
])('the console of %s is %s', async (power, expected) => {
  const { cluster } = await withPower(power);

  expect(consoleOf(cluster?.nodes[0]?.power ?? DEFAULT_POWER)).toBe(expected);
});
