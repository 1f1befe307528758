import { selectNodes } from '../../app/project/cluster-file.ts';
import { openPower } from '../../app/runs/power.ts';
import { openMachines } from '../../app/runs/proxmox.ts';
import { hasBundle, openBundle } from '../../app/credentials/secrets.ts';
import { ERROR_CODES } from '../../base/errors.ts';
import { unread, type Observation } from '../../observe/facts/observation.ts';
import { whyMiswired } from '../../observe/inventory/power.ts';
import { METHOD_TITLES, powerStateOf, type MethodReport } from '../../providers/power/port.ts';
import { consoleUrl } from '../../providers/proxmox/console.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { consoleOf, DEFAULT_POWER } from '../../spec/power.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { print, printJson, say } from '../output.ts';
import { renderTable } from '../terminal/table.ts';
import { openEnvironment } from '../world.ts';
import type { PowerStatusFlags } from './power.ts';

const UNOBSERVED: Observation = { v: 1, at: 0, nodes: [], kubernetes: unread('not asked for') };

export async function runPowerStatus(this: IchorContext, flags: PowerStatusFlags, name?: string): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const specs = name === undefined ? cluster.nodes : selectNodes(cluster, [name]);
  const environment = openEnvironment(this, flags);

  // The secrets are needed only to read the boot server's pending netboot and reinstall requests, which requires the cluster id.
  const readsOrders = specs.some(({ power }) => power?.netboot === true) && hasBundle(this, cluster);
  const clusterId = readsOrders ? (await openBundle(this, cluster)).cluster.id : '';
  const powerOf = openPower(this, {
    cluster,
    clusterId,
    environment,
    machines: openMachines(this, cluster, environment),
  });
  const nodes = await Promise.all(
    specs.map(async (spec) => statusOf(cluster, spec, await powerOf(spec).control.read(this.signal))),
  );
  const failures = nodes.flatMap(({ node, methods }) =>
    methods.flatMap(({ failure }) => (failure ? { node, ...failure } : [])),
  );

  if (flags.output === 'json') printJson(this, { nodes });
  else {
    const rows = nodes.map(({ node, state, methods, console = '-' }) => [
      node,
      state,
      methods.map(methodText).join('; ') || 'by hand',
      console,
    ]);
    print(this, renderTable(['NODE', 'POWER', 'METHODS', 'CONSOLE'], rows));
    for (const { node, message, hint } of failures)
      say(this, `error: ${node}: ${message}${hint === undefined ? '' : `\n  hint: ${hint}`}`);
  }

  if (failures[0] !== undefined) throw new Exit(ERROR_CODES[failures[0].code].exit);
}

/** Treats a report about a different machine as a failure, not as this node's power state. */
function statusOf(cluster: Cluster, spec: NodeSpec, reports: readonly MethodReport[]) {
  const methods = reports.map((report): MethodReport => {
    const wrong = whyMiswired({ spec, specs: cluster.nodes, observation: UNOBSERVED }, [report]);
    return wrong === undefined
      ? report
      : { method: report.method, can: [], boots: [], failure: { code: 'identity-mismatch', ...wrong } };
  });
  const host = methods.find(({ method }) => method === 'proxmox')?.reading?.host;
  const console = consoleOf(spec.power ?? DEFAULT_POWER) ?? consoleUrl(spec.proxmox, host);

  return { node: spec.name, state: powerStateOf({ methods }).state, methods, console };
}

function methodText({ method, reading, failure }: MethodReport): string {
  const details = [failure && 'failed', reading?.detail, reading?.nextBoot && `next boot: ${reading.nextBoot}`].filter(
    Boolean,
  );
  return `${METHOD_TITLES[method]}${details.length === 0 ? '' : ` (${details.join(', ')})`}`;
}
