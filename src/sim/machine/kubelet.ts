/** How the start of a kubelet ends: healthy, in a crash loop, or failed for good. */
import { withoutKubelet } from '../cluster/kubernetes.ts';
import { isHealthy, setHealth, setService } from './services.ts';
import { startProblem } from './start-problem.ts';
import { textAt } from './tree.ts';
import { clusterOf, endJob, machineOf, runOf, startJob, updateCluster, updateRun, type Turn } from './turn.ts';
import { crashService } from './crash-loop.ts';

/** How long a kubelet passes its health check before it starts its container manager. */
const CONTAINER_MANAGER_MS = 5_000;
/** The CPU that the three static pods request together. */
const STATIC_POD_CORES = 0.26;

export function kubeletStarted(turn: Turn): void {
  const { config } = runOf(turn);
  const problem = config && startProblem(config.facts, 'kubelet');
  if (problem !== undefined) return crash(turn, `run.go:72] "command failed" err=${JSON.stringify(problem)}`);

  const excess = excessReservation(turn);
  if (excess !== undefined && isHealthy(turn, 'kubelet'))
    return crash(turn, `kubelet.go:1643] "Failed to start ContainerManager" err=${JSON.stringify(excess)}`);

  if (excess === undefined) updateRun(turn, { kubelet: 'healthy' });
  else startJob(turn, 'kubelet', CONTAINER_MANAGER_MS);
  setHealth(turn, 'kubelet', { healthy: true });
  admitStaticPods(turn);
}

/** A kubelet that reaches an API server admits its pods by the Node, which still has the capacity that the last kubelet wrote. */
function admitStaticPods(turn: Turn): void {
  const { config, refusesPods } = runOf(turn);
  if (config === undefined || config.facts.role === 'worker') return;

  const isFull = machineOf(turn).definition.cores - reservationOf(turn, 'cpu') < STATIC_POD_CORES;
  const isStale = refusesPods === 'reservation' && Object.keys(clusterOf(turn)?.kubernetes.apiServers ?? {}).length > 0;
  if (!isFull && refusesPods === undefined) return;

  updateRun(turn, { refusesPods: isFull ? 'reservation' : isStale ? 'stale-node' : undefined });
}

/** The old task has survived a restart of containerd, and keeps every new kubelet from starting until the next boot. */
export function failKubelet(turn: Turn): void {
  endJob(turn, 'kubelet');
  updateRun(turn, { kubelet: 'running' });
  setService(
    turn,
    'kubelet',
    'Failed',
    'Failed running service: error opening runner: error deleting old container instance: cannot delete running task kubelet: failed precondition',
  );
}

function crash(turn: Turn, line: string): void {
  crashService(turn, {
    id: 'kubelet',
    job: 'kubelet',
    lastLog: `E0101 10:00:00.000000     201 ${line}`,
    health: 'dial tcp 127.0.0.1:10248: connect: connection refused',
  });
  const cluster = clusterOf(turn);
  if (cluster !== undefined)
    updateCluster(turn, { ...cluster, kubernetes: withoutKubelet(cluster.kubernetes, turn.name, turn.now) });
}

function excessReservation(turn: Turn): string | undefined {
  const { memoryBytes, cores } = machineOf(turn).definition;

  for (const [resource, capacity] of [
    ['memory', memoryBytes],
    ['cpu', cores],
  ] as const) {
    const reserved = reservationOf(turn, resource);
    if (reserved > capacity)
      return `invalid Node Allocatable configuration. Resource "${resource}" has a reservation of ${reserved} but capacity of ${capacity}. Expected capacity >= reservation.`;
  }

  return undefined;
}

function reservationOf(turn: Turn, resource: 'memory' | 'cpu'): number {
  const settings = runOf(turn).config?.facts.kubelet.rest;

  return ['extraConfig', 'config']
    .flatMap((form) => ['systemReserved', 'kubeReserved'].map((field) => textAt(settings, form, field, resource)))
    .reduce((sum, text) => sum + amountOf(text ?? ''), 0);
}

function amountOf(text: string): number {
  const [, digits = '0', unit = '', binary] = /^([\d.]+)([mkKMGT]?)(i)?$/.exec(text) ?? [];
  const power = unit === 'm' ? -1 : ['', 'K', 'M', 'G', 'T'].indexOf(unit.toUpperCase());
  return Number(digits) * (binary === undefined ? 1000 : 1024) ** power;
}
