/** The behaviours of simulated BMCs and plugs, and their sources. None was checked against real hardware. */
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
    what: 'A BMC reports a new power state after a delay, requires its ETag, rejects `On` while the machine is on, and requires the transfer protocol of an image.',
    mark: 'read in source',
    source: 'openstack/ironic redfish/power.py and redfish/boot.py, which work around it',
  },
  {
    name: 'ipmitool',
    what: 'ipmitool is not run. Its stand-in prints the same lines, for a BMC that has only cipher suite 3.',
    mark: 'recorded',
    source: 'the contract suite of power control, which ipmitool 1.8.19 passes with ipmi_sim',
  },
  {
    name: 'bmc-vendors',
    what: 'Optional quirks make a BMC reject a cipher suite with `invalid role`, run out of sessions, use selector 0x24 for its UEFI disk (Supermicro), or report the serial number in `SKU` and lack a USB target (Dell).',
    mark: 'read in source',
    source: 'openstack/ironic drivers/modules/ipmitool.py; bmc-toolbox/bmclib fixtures/dell',
  },
  {
    name: 'tasmota-backlog',
    what: 'If a Tasmota Backlog is waiting in a delay, any new command makes it continue after 200 ms.',
    mark: 'read in source',
    source: 'arendst/Tasmota support_command.ino (CommandHandler)',
  },
  {
    name: 'plugs-pikvm-amt',
    what: 'Shelly, Tasmota, PiKVM and Intel AMT answer as their documentation says. Wake-on-LAN and `acRestore` always work.',
    mark: 'assumed',
    source: 'no device or emulator was available',
  },
];
