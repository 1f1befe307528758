/** The initial time sync of a boot, which etcd, the kubelet and trustd wait for. */
import { isContainer } from './container.ts';
import { networkOf } from './network.ts';
import { setService } from './services.ts';
import { logLine, machineOf, runOf, updateRun, type Turn } from './turn.ts';

const WAITING = 'Waiting for time sync';

/** A container uses its host's clock. Once synced, a node stays in sync. */
export function reconcileTimeSync(turn: Turn): void {
  const [machine, run] = [machineOf(turn), runOf(turn)];
  if (run.lacksTime === false) return;
  const { timeservers } = networkOf(machine, run.config?.facts.network, turn.world.seed);
  const lacksTime = !isContainer(machine) && timeservers.every((server) => machine.silentTimeServers?.includes(server));
  if (lacksTime === run.lacksTime) return;
  updateRun(turn, { lacksTime });
  if (!lacksTime) return;
  for (const id of ['etcd', 'kubelet', 'trustd'])
    if (run.services[id]?.state === 'Waiting') setService(turn, id, 'Waiting', WAITING);
  for (const server of timeservers)
    logLine(
      turn,
      `time query error with server "${server}" {"component": "controller-runtime", "controller": "time.SyncController", "error": "read udp 0.0.0.0:40123->${server}:123: i/o timeout"}`,
    );
}
