import type { FoundMachine } from '../../../providers/proxmox/machines.ts';
import { read } from '../../../observe/facts/observation.ts';
import { away, secure, seen, testJudge, type Facts } from '../../../../test/support/step-table.ts';
import { createVm, startVm } from './make-machine.ts';

function machine(more: Partial<FoundMachine>): Facts {
  const found = { kind: 'there', host: 'pve', vmid: 101, isOurs: true, isRunning: false, macs: [], differences: [] };
  return { virtualMachine: read({ ...found, disks: [], ...more, kind: 'there' }, 'test') };
}

const ABSENT: Facts = { virtualMachine: read({ kind: 'absent', host: 'pve', vmid: 101 }, 'test') };

// Before a new VM is started, someone may have deleted it or given its id to another VM.
for (const kind of [createVm, startVm]) {
  testJudge(kind, { vmid: 101, host: 'pve' }, [
    ['it runs', seen(secure('cp-1', machine({ isRunning: true }))), 'done', 'running on pve'],
    ['it is off', seen(secure('cp-1', machine({}))), 'pending', 'to start'],
    ['it is locked', seen(secure('cp-1', machine({ lock: 'clone' }))), 'pending', 'to be unlocked (clone)'],
    ['it is not there', seen(secure('cp-1', ABSENT)), 'pending', 'to be created'],
    [
      'its id is taken',
      seen(secure('cp-1', machine({ isOurs: false, isRunning: true }))),
      'failed',
      'not created by Ichor',
    ],
    ['Proxmox reported nothing', seen(secure('cp-1')), 'pending', 'Proxmox to report'],
    ['not observed', seen(), 'pending', 'not asked yet'],
    ['unreachable, and Proxmox reported nothing', seen(away('cp-1')), 'pending', 'Proxmox to report'],
  ]);
}
