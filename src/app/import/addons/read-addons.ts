/** Reads the CNI and the GitOps tool of a running cluster, as the keys `network.cni` and `gitops`. */
import { manifestsInstall } from '../../../addons/reinstalled.ts';
import { listWorkloads, runningProducts, type RunningProduct } from '../../../kubernetes/addons/observe.ts';
import { ownerOf } from '../../../kubernetes/addons/owner.ts';
import { kindLister, listInstallations } from '../../../kubernetes/installations.ts';
import { titleOf } from '../../../kubernetes/kinds/fields.ts';
import type { LiveObject, ObjectServer } from '../../../kubernetes/port.ts';
import type { ImportNote } from '../../../spec/import/note.ts';
import type { EffectiveKubernetes } from '../../../talos/effective/kubernetes.ts';
import { readDeployedCharts } from '../chain/charts.ts';
import type { RunningAddons } from './addon-keys.ts';
import { readArgoCd } from './argocd.ts';
import { readCni } from './cni.ts';
import { readFlux } from './flux.ts';
import type { AddonReading } from './reading.ts';
import { ownerText, readVersionOwners } from '../../../kubernetes/version-owners.ts';

interface ProductWithWorkload extends RunningProduct {
  readonly workload: LiveObject;
}

export async function readAddons(
  server: ObjectServer,
  kubernetes: EffectiveKubernetes,
  signal: AbortSignal,
): Promise<RunningAddons> {
  const list = await kindLister(server, { signal });
  const installations = await listInstallations(list);
  const charts = await readDeployedCharts(list);
  const workloads = await listWorkloads(server, { signal });
  const { networkAgents, gitOpsTools } = runningProducts(workloads);
  const withWorkload = (running: RunningProduct): readonly ProductWithWorkload[] =>
    workloads.filter((one) => titleOf(one) === running.object).map((workload) => ({ ...running, workload }));
  const notes: ImportNote[] = [];
  const readingOf = (place: string): AddonReading => ({
    server,
    signal,
    list,
    charts,
    installations,
    kubernetes,
    note: (kind, what, reason, about) => void notes.push({ kind, place: about ?? place, what, reason }),
  });

  for (const owner of await readVersionOwners(server, { signal }))
    readingOf(owner.product.toLowerCase()).note(
      'check',
      ownerText(owner),
      `keep the same version in this file, or remove ${owner.controller} and let Ichor upgrade`,
    );

  const network = readingOf('network.cni');
  const sync = readingOf('gitops');
  const agent = chooseAgent(network, networkAgents.flatMap(withWorkload));
  const tool = chooseTool(sync, gitOpsTools.flatMap(withWorkload));

  return {
    cni: agent && (await readCni(network, agent)),
    gitops: tool && { [tool.product]: await (tool.product === 'flux' ? readFlux : readArgoCd)(sync, tool.workload) },
    charts,
    installations,
    notes,
  };
}

function chooseAgent(reading: AddonReading, agents: readonly ProductWithWorkload[]): ProductWithWorkload | undefined {
  const { kind } = reading.kubernetes.cni;
  if (kind === 'custom') return undefined;

  const [first, second] = agents.filter(({ product }) => kind !== 'flannel' || product !== 'flannel');
  if (first === undefined) {
    if (kind === 'none')
      reading.note(
        'check',
        'none',
        'no known CNI is running. Set `network.cni`, or a rebuilt cluster will have no CNI',
      );
    return undefined;
  }

  if (kind === 'none' && second === undefined) return unlessInstalledByTalos(reading, first);

  const other = second === undefined ? 'the machine configs ask for flannel' : `${second.product} runs too`;
  reading.note('lost', first.product, `${other}, and a cluster file supports only one CNI`);
  return undefined;
}

/** If one GitOps tool installed the other, chooses the installing tool. */
function chooseTool(reading: AddonReading, tools: readonly ProductWithWorkload[]): ProductWithWorkload | undefined {
  const tool =
    tools.find(({ product, workload }) => ownerOf(workload).kind !== (product === 'flux' ? 'argocd' : 'flux')) ??
    tools[0];
  const other = tools.find(({ product }) => product !== tool?.product);

  if (other !== undefined)
    reading.note(
      'lost',
      other.product,
      `${tool?.product} runs too, and a cluster file supports only one GitOps tool`,
      'Kubernetes',
    );

  return tool && unlessInstalledByTalos(reading, tool);
}

function unlessInstalledByTalos(
  { kubernetes, note }: AddonReading,
  found: ProductWithWorkload,
): ProductWithWorkload | undefined {
  if (!manifestsInstall(kubernetes.manifests, found.product)) return found;

  note(
    'check',
    found.product,
    'it is installed by a manifest in the machine config patches, so a rebuild installs the version in that manifest',
  );

  return undefined;
}
