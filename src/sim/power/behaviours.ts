/** The behaviours of simulated BMCs and plugs, and their sources. No real BMC or plug was ever asked. */
import type { Behaviour } from '../behaviours.ts';

export const POWER_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'boot-override',
    what: 'A one-time boot override is used up by the next start through the firmware. A kexec leaves it armed.',
    mark: 'read in source',
    source: 'DMTF Redfish ComputerSystem schema; siderolabs/talos v1alpha1_sequencer_tasks.go KexecPrepare',
  },
  {
    name: 'redfish',
    what: 'A BMC shows a new power state late, demands its ETag, refuses `On` while on, and wants the protocol of an image named.',
    mark: 'read in source',
    source: 'the workarounds in openstack/sushy, openstack/ironic and bmc-toolbox/bmclib',
  },
  {
    name: 'ipmitool',
    what: 'ipmitool is not run. Its stand-in prints the same lines, for a BMC that has only cipher suite 3.',
    mark: 'recorded',
    source: 'ipmitool 1.8.19 against ipmi_sim of OpenIPMI 2.0.33',
  },
  {
    name: 'plugs-pikvm-amt',
    what: 'Shelly, Tasmota, PiKVM and Intel AMT answer as their documentation says. Wake-on-LAN and `acRestore` always work.',
    mark: 'assumed',
    source: 'no device and no emulator was at hand',
  },
];
