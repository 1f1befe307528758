/** Loads the cluster file and selects nodes from it. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { markAccepted } from '../../spec/accept.ts';
import { loadCluster, type LoadOptions, type LoadResult } from '../../spec/load.ts';
import { defaultFile, shadowedFileFindings } from './default-file.ts';
import { readTextFileIfThere } from '../../base/text-file.ts';
import type { Finding } from '../../spec/finding.ts';
import { canonicalIp } from '../../spec/ip.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { desiredLinks } from '../../spec/network/wanted-links.ts';
import type { Confinement, Host } from '../environment/host.ts';
import { IchorError } from '../../base/errors.ts';
import { publicNamesOf } from '../credentials/references.ts';
import { missingFileHint, recogniseFile } from './other-files.ts';
import { CLUSTER_FILE_KIND, refuseOtherFile } from '../../spec/other-file.ts';
import { rememberLoadFindings } from '../../spec/load-findings.ts';

type ReadFile = (path: string, named: string) => string | undefined;

/** `file` is the path as the user typed it. It defaults to `cluster.yaml` or `cluster.yml` in the working directory. */
export async function loadFile(
  host: Host,
  file: string = defaultFile(host.cwd),
  read: ReadFile = readTextFileIfThere,
): Promise<LoadResult> {
  if (read === readTextFileIfThere && !existsSync(resolve(host.cwd, file))) {
    throw new NoClusterFile('not-found', `there is no cluster file ${file}`, {
      hint:
        file === defaultFile(host.cwd)
          ? missingFileHint(host.cwd)
          : 'Check the path, or create the file with `ichor init`.',
    });
  }

  host.clusterFiles?.add(file);
  // The loader reports other tools' text files as findings, but cannot read binary ones.
  const other =
    read === readTextFileIfThere && host.confinement === undefined ? recogniseFile(host.cwd, file) : undefined;
  if (other?.kind === 'backup' || other?.kind === 'snapshot') refuseOtherFile(other, CLUSTER_FILE_KIND);
  const options = { path: file, readFile: (name: string) => read(resolve(host.cwd, name), name) };
  const loaded = await (host.confinement === undefined
    ? loadCluster(options)
    : loadConfined(host.confinement, options));
  if (loaded.cluster === undefined) return loaded;

  const { cluster } = loaded;
  host.redactor.keepReadable(publicNamesOf(host, cluster));
  if (cluster.variables !== undefined) await (await import('./encrypted-texts.ts')).openEncryptedTexts(host, cluster);
  const gates =
    cluster.gates === undefined ? [] : (await import('./gate-programs.ts')).gateProgramFindings(host, cluster);
  const more = markAccepted(cluster, [
    ...shadowedFileFindings(host.cwd, file),
    ...(await imageFindings(cluster)),
    ...gates,
  ]);
  const findings = [...loaded.findings, ...more];
  rememberLoadFindings(cluster, findings);
  if (!findings.some(({ rule }) => rule === 'talos-too-old')) return { ...loaded, findings };

  const { withManualUpgrade } = await import('../../images/manual-upgrade.ts');
  return { ...loaded, findings: findings.map((finding) => withManualUpgrade(cluster, finding)) };
}

/** Loads a file from Git without opening forbidden paths. Returns no cluster if the file breaks a confinement rule. */
async function loadConfined(limits: Confinement, { path, readFile }: LoadOptions): Promise<LoadResult> {
  const { confinementFindings, pathFinding } = await import('./confinement.ts');
  const refused: Finding[] = [];
  const { cluster, ...loaded } = await loadCluster({
    path,
    readFile(name) {
      const finding = pathFinding(limits, name);
      if (finding === undefined) return readFile(name);
      refused.push(finding);
      return undefined;
    },
  });
  if (cluster !== undefined) refused.push(...confinementFindings(limits, cluster));

  return {
    ...loaded,
    cluster: refused.length === 0 && cluster ? cluster : undefined,
    findings: [...refused, ...loaded.findings],
  };
}

/** Runs the checks from `images/`. Each module is imported only if it applies, since the disk checks pull in CEL. */
async function imageFindings(cluster: Cluster): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  if (cluster.nodes.some(({ proxmox }) => proxmox?.diskBytes !== undefined)) {
    const { budgetFindings, declaredSizeFindings } = await import('../../images/disks/node-budget.ts');
    findings.push(...budgetFindings(cluster), ...declaredSizeFindings(cluster));
  }

  if (cluster.nodes.some(({ image, patches }) => (image.installer ?? image.schematic ?? patches[0]) !== undefined)) {
    const { pinnedImageFindings } = await import('../../images/pinned-image.ts');
    findings.push(...pinnedImageFindings(cluster));
  }

  return findings;
}

/** The nodes selected with `--node`, in spec order. Returns all nodes if `names` is empty. */
export function selectNodes(cluster: Cluster, names: readonly string[] | undefined): readonly NodeSpec[] {
  if (names === undefined || names.length === 0) return cluster.nodes;

  const known = new Set(cluster.nodes.map((node) => node.name));
  const found = names.map((name) => findNode(cluster, name));
  const unknown = names.filter((_, index) => found[index] === undefined);
  if (unknown.length > 0) {
    throw new IchorError('not-found', `${cluster.file} has no node ${unknown.join(', ')}`, {
      hint: `Its nodes are ${[...known].join(', ')}.`,
    });
  }

  return cluster.nodes.filter((node) => found.includes(node));
}

/** Finds a node by name, or by an address or DNS name that only one node has. A VIP matches no node. */
export function findNode({ nodes }: Cluster, word: string): NodeSpec | undefined {
  const named = nodes.find(({ name }) => name === word);
  if (named !== undefined) return named;
  const [only, second] = nodes.filter((node) => node.dnsName === word || addressesOf(node).includes(canonicalIp(word)));
  return second === undefined ? only : undefined;
}

function addressesOf(node: NodeSpec): readonly string[] {
  const ofLinks = desiredLinks(node, undefined).flatMap((link) =>
    [link, ...link.vlans].flatMap(({ addresses }) => addresses),
  );
  return [wantedIp(node) ?? [], ofLinks].flat().map((address) => canonicalIp(address.replace(/\/\d+$/, '')));
}

/** Throws the first error among the findings. */
export function refuseErrors(file: string, findings: readonly Finding[]): void {
  const [first, ...others] = findings.filter(({ severity }) => severity === 'error');
  if (first === undefined) return;

  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  throw new IchorError('invalid-input', `${file}: ${first.message}${more}`, {
    hint: first.hint,
    where: first.where,
  });
}

/** The cluster file itself is missing, and not a file that it refers to. */
export class NoClusterFile extends IchorError {}
