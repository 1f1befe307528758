/** Decides for every rule where a faulty setting comes from, and so what cures it: an edit of the cluster file, `apply`, or `apply --prune`. */
import { nodeNames } from '../base/node-names.ts';
import type { ConfigDifference } from '../observe/machine-config/diff.ts';
import { SECRET } from '../observe/machine-config/redact.ts';
import type { Evidence, NodeEvidence } from './evidence.ts';
import { cure, type Remedy } from './remedy.ts';
import type { Detection, Rule } from './rule.ts';

interface Suspect {
  /** As `ichor explain` takes it: `machine.sysctls.net.ipv4.ip_forward`, `KubeletConfig.clusterDNS[0]`. */
  readonly name: string;
  readonly value?: string | undefined;
  /** `file`: the node has what the file says. `stale`: the file says something else. `node`: the file says nothing. */
  readonly origin: 'file' | 'stale' | 'node';
  /** `cluster.yaml:17` */
  readonly where?: string;
}

const MAX_NAMED = 4;

/** Undefined unless the settings that can have caused the fault all have one origin. The rule's own remedy then holds. */
export function remedyByOrigin(rule: Rule, detection: Detection, evidence: Evidence): Remedy | undefined {
  const { setting } = rule;
  if (setting === undefined) return undefined;
  const nodes = evidence.nodes.filter(({ name }) => detection.node === undefined || name === detection.node);
  const all = nodes.flatMap(suspectsOn).filter(({ name }) => setting.test(name));
  const quoted = all.filter((one) => isQuoted(one, detection.evidence.join('\n')));
  // Only the doctor reads which settings the file has. Without them, an unquoted setting may be innocent.
  const isComplete = nodes.every(({ wanted }) => wanted.settings !== undefined);
  const suspects = quoted.length > 0 || !isComplete ? quoted : all;
  const [first] = suspects;
  if (first === undefined || suspects.some(({ origin }) => origin !== first.origin)) return undefined;
  const names = listed(suspects.map(({ name }) => `\`${name}\``));
  if (first.origin === 'file') {
    const places = listed(suspects.map(({ where = '' }) => where));
    return [`The cluster file sets ${names} (${places}). `, ...[detection.remedy ?? rule.remedy].flat()];
  }
  if (first.origin === 'stale')
    return [`The node's ${names} differs from the cluster file. Run `, cure('ichor apply'), ', which corrects it.'];
  return [
    `The cluster file does not have ${names}, which is set on the node. Run `,
    cure('ichor apply --prune'),
    `, which removes it${alsoPruned(evidence, new Set(suspects.map(({ name }) => name)))}.`,
  ];
}

function suspectsOn({ facts, wanted }: NodeEvidence): readonly Suspect[] {
  // A secret's value is not read for a diagnosis, so it always seems to differ.
  const differing = (facts.config?.differences ?? [])
    .filter(({ isInert, change, to }) => isInert !== true && !(change === 'changed' && to === SECRET))
    .map((one): Suspect => ({ name: settingName(one), value: one.from, origin: isPruned(one) ? 'node' : 'stale' }));
  const inFile = (wanted.settings ?? [])
    .filter(({ name }) => !differing.some((other) => name === other.name || name.startsWith(`${other.name}[`)))
    .map((one): Suspect => ({ ...one, origin: 'file' }));
  return [...differing, ...inFile];
}

export function settingName({ document, path }: Pick<ConfigDifference, 'document' | 'path'>): string {
  return [document === 'v1alpha1' ? '' : document, path].filter((part) => part !== '').join('.');
}

/** True if only `--prune` removes it: the file has never had it. */
function isPruned({ change, isDefault, mayGo }: ConfigDifference): boolean {
  return (change === 'removed' || isDefault === true) && mayGo !== true;
}

/** True if the evidence has the setting's last key, or a value that is long enough to mean something, as a word of its own. */
function isQuoted({ name, value = '' }: Suspect, evidence: string): boolean {
  const words = new Set(evidence.split(/[^\w-]+/).map((word) => word.replace(/^-+/, '')));
  const key = /([\w-]+)(\[\d+\])*$/.exec(name)?.[1] ?? '';
  return words.has(key) || (value.length > 6 && evidence.includes(value));
}

function alsoPruned({ nodes }: Evidence, named: ReadonlySet<string>): string {
  const others = nodes.flatMap(({ name: node, facts: { config } }) => [
    ...(config?.differences ?? [])
      .filter((one) => one.isInert !== true && isPruned(one) && !named.has(settingName(one)))
      .map((one) => ({ node, what: `\`${settingName(one)}\`` })),
    ...(config?.unwantedStored === undefined || config.isStagedByIchor ? [] : [{ node, what: 'a staged config' }]),
  ]);
  if (others.length === 0) return ' and nothing else';
  const on = nodeNames([...new Set(others.map(({ node }) => node))]);
  return `. It also removes ${listed(others.map(({ what }) => what))} from ${on}: add to the file what must stay`;
}

function listed(texts: readonly string[]): string {
  const all = [...new Set(texts)];
  const more = all.length > MAX_NAMED ? ` and ${all.length - MAX_NAMED} more` : '';
  return `${all.slice(0, MAX_NAMED).join(', ')}${more}`;
}
