/**
 * Config validation on a simulated node. It uses `talos/validate`, with the exact texts of real nodes for errors that bring-up encounters
 * (recordings 04 and 10).
 */
import { messageOf } from '../../base/errors.ts';
import { minorOf } from '../../catalog/version.ts';
import { releaseWithTables } from '../../catalog/versions.ts';
import type { ConfigFinding } from '../../talos/documents/finding.ts';
import { isEtcdKind } from '../../talos/etcd-documents.ts';
import { validateConfig, type Validation } from '../../talos/validate/validate.ts';
import { hasNetworkDocuments, installIsOptional, type TalosVersion } from '../versions.ts';
import { readConfig, type ConfigFacts } from './config.ts';
import { kubernetesImageErrors } from './kubernetes-image.ts';
import { findLoadError, loadErrorText, readDocumentsWithLines, type DocumentWithLine } from './load-error.ts';
import { at, flagAt, textAt, treeAt, type Tree } from './tree.ts';

/** The result of validating a machine config. */
export type Verdict =
  | { readonly kind: 'valid'; readonly facts: ConfigFacts; readonly warnings: readonly string[] }
  | { readonly kind: 'unreadable'; readonly message: string }
  | { readonly kind: 'invalid'; readonly message: string };

export interface ValidationContext {
  readonly version: TalosVersion;
  /** Talos' mode: metal, cloud or container. */
  readonly mode: 'metal' | 'cloud' | 'container';
}

export type ConfigValidator = (text: string, context: ValidationContext) => Verdict;

/** Runs Talos' full validation, and prefers a real node's error text if this file knows it. */
export const validateConfigText: ConfigValidator = (text, context) => validate(text, context, true);

/** Why Talos refuses the config on its disk. It asks for no install section there, and up to 1.13 for no supported Kubernetes version. */
export function storedConfigError(text: string, version: TalosVersion): string | undefined {
  const verdict = validate(text, { version, mode: 'cloud' }, version.minor >= 14);
  return verdict.kind === 'valid' ? undefined : verdict.message;
}

function validate(text: string, context: ValidationContext, checksKubernetes: boolean): Verdict {
  const own = validateWithRecordedTexts(text, context);
  if (own.kind === 'unreadable') return own;

  const whole = validateConfig(text, { talos: context.version.text, mode: context.mode });
  const [load] = whole.load;
  if (load !== undefined) return { kind: 'unreadable', message: loadErrorText(text, load, context.version) };
  if (own.kind === 'invalid') return own;

  const errors = [...whole.errors, ...errorsOfMinor(whole, context.version.text)];
  if (errors.length === 0) {
    const refused = checksKubernetes ? kubernetesImageErrors(own.facts, context.version.text) : [];
    return refused.length === 0 ? own : { kind: 'invalid', message: joinErrors(refused) };
  }

  return { kind: 'invalid', message: joinErrors(errors.map((finding) => finding.message)) };
}

/** A later patch release keeps the rules of its minor, except in a document with settings that those rules do not know. */
function errorsOfMinor({ warnings, notices }: Validation, talos: string): readonly ConfigFinding[] {
  const known = warnings.filter(
    ({ isByOlderRules, document }) =>
      isByOlderRules && !notices.some((one) => one.document?.kind === document?.kind || document === undefined),
  );
  if (known.length === 0 || releaseWithTables(talos).minor !== minorOf(talos)) return [];
  return known.map((one) => ({ ...one, message: one.message.replace(/ \(by the rules of .*/, '') }));
}

const validateWithRecordedTexts: ConfigValidator = (text, context) => {
  let documents: readonly DocumentWithLine[];
  try {
    documents = readDocumentsWithLines(text);
  } catch (reason) {
    return { kind: 'unreadable', message: `decode error: yaml: ${messageOf(reason).split('\n')[0] ?? ''}` };
  }

  const loadError = findLoadError(documents, context.version);
  if (loadError !== undefined) return { kind: 'unreadable', message: loadError };

  const facts = readConfig(text);
  const legacy = documents.find((document) => at(document.tree, 'kind') === undefined)?.tree;
  const own =
    legacy === undefined ? [] : [...legacyErrors(legacy, facts, context), ...installErrors(legacy, facts, context)];
  const prefixed =
    own.length > 0 && hasNetworkDocuments(context.version) ? [`v1alpha1.Config: ${joinErrors(own)}`] : own;
  const errors = [
    ...prefixed,
    ...(installIsOptional(context.version) ? configWideContainerErrors(documents, legacy, context) : []),
    ...hostnameConflict(documents, legacy),
    ...etcdDocumentErrors(documents, legacy),
  ];
  if (errors.length === 0) return { kind: 'valid', facts, warnings: warningsOf(legacy, context.version) };

  return { kind: 'invalid', message: joinErrors(errors) };
};

/** Formats errors like Go's multierror: `2 errors occurred:`, one bullet per error, then an empty line. */
function joinErrors(errors: readonly string[]): string {
  const count = errors.length === 1 ? '1 error' : `${errors.length} errors`;
  return `${count} occurred:\n${errors.map((error) => `\t* ${error}\n`).join('')}\n`;
}

function legacyErrors(legacy: Tree, facts: ConfigFacts, context: ValidationContext): readonly string[] {
  const { version } = context;
  const type = textAt(legacy, 'machine', 'type') ?? '';
  if (at(legacy, 'machine') === undefined) return ['machine instructions are required'];

  const cluster =
    at(legacy, 'cluster') === undefined
      ? ['cluster instructions are required']
      : endpointErrors(facts.endpoint, version);
  const isKnownType = ['controlplane', 'worker', 'init', ''].includes(type);

  return [
    ...cluster,
    ...workerErrors(type, legacy, facts),
    ...(installIsOptional(version) ? [] : containerErrors(legacy, context)),
    ...authorityErrors(type, facts),
    ...(isKnownType ? [] : [`unknown machine type "${type}"`]),
  ];
}

function endpointErrors(endpoint: string | undefined, version: TalosVersion): readonly string[] {
  if (endpoint === undefined) return installIsOptional(version) ? [] : ['cluster controlplane endpoint is required'];
  const problem = endpointError(endpoint);
  return problem === undefined ? [] : [`invalid controlplane endpoint: ${problem}`];
}

function workerErrors(type: string, legacy: Tree, facts: ConfigFacts): readonly string[] {
  if (type !== 'worker') return [];

  const errors: string[] = [];
  if (at(legacy, 'cluster', 'etcd') !== undefined) errors.push('etcd config is only allowed on control plane machines');
  if (textAt(legacy, 'cluster', 'ca', 'key') !== undefined)
    errors.push('cluster CA key is not allowed on non-controlplane nodes (.cluster.ca)');
  if (facts.talosCa?.key !== undefined)
    errors.push('issuing Talos API CA key is not allowed on non-controlplane nodes (.machine.ca)');
  if (facts.kubernetesCa?.key !== undefined)
    errors.push('issuing Kubernetes API CA key is not allowed on non-controlplane nodes (.cluster.ca)');

  // Talos checks only v1alpha1's devices, and accepts a VIP document on a worker.
  if (facts.network.links.some(({ vip }) => vip !== undefined))
    errors.push('virtual (shared) IP is not allowed on non-controlplane nodes');
  return errors;
}

function authorityErrors(type: string, facts: ConfigFacts): readonly string[] {
  const errors: string[] = [];
  if (facts.talosCa === undefined && facts.acceptedCas.length === 0)
    errors.push('issuing CA or some accepted CAs are required (.machine.ca, machine.acceptedCAs)');
  if (type === 'controlplane' && facts.talosCa?.key === undefined) errors.push('issuing CA is required (.machine.ca)');
  if (type === 'controlplane' && facts.talosCa !== undefined && facts.etcdCa?.key === undefined)
    errors.push('key/cert combination should not be empty (.cluster.etcd.ca)');

  return errors;
}

/** Container mode requires host DNS. Without it, Talos reports up to two v1alpha1 errors before 1.14, and one config-wide error in 1.14. */
function containerErrors(legacy: Tree, { mode }: ValidationContext): readonly string[] {
  if (mode !== 'container') return [];

  const dns = treeAt(legacy, 'machine', 'features', 'hostDNS');
  return [
    ...(flagAt(dns, 'enabled') === true
      ? []
      : ['feature HostDNS should be enabled in container mode (.machine.features.hostDNS.enabled)']),
    ...(flagAt(dns, 'forwardKubeDNSToHost') === true
      ? []
      : [
          'feature HostDNS should forward kube-dns to host in container mode (.machine.features.hostDNS.forwardKubeDNSToHost)',
        ]),
  ];
}

function configWideContainerErrors(
  documents: readonly DocumentWithLine[],
  legacy: Tree | undefined,
  { mode }: ValidationContext,
): readonly string[] {
  const isSet =
    at(legacy, 'machine', 'features', 'hostDNS') !== undefined ||
    documents.some(({ tree }) => at(tree, 'kind') === 'ResolverConfig' && at(tree, 'hostDNS') !== undefined);
  return mode === 'container' && !isSet ? ['hostDNS config is required in container mode'] : [];
}

function hostnameConflict(documents: readonly DocumentWithLine[], legacy: Tree | undefined): readonly string[] {
  const isTwice =
    textAt(legacy, 'machine', 'network', 'hostname') !== undefined &&
    documents.some(({ tree }) => at(tree, 'kind') === 'HostnameConfig');
  return isTwice ? ['static hostname is already set in v1alpha1 config'] : [];
}

/** The two most common errors about etcd's documents, in the words of Talos 1.15. */
function etcdDocumentErrors(documents: readonly DocumentWithLine[], legacy: Tree | undefined): readonly string[] {
  const kinds = documents.map(({ tree }) => at(tree, 'kind')).filter(isEtcdKind);
  if (kinds.length === 0) return [];
  if (at(legacy, 'cluster', 'etcd') !== undefined)
    return ['etcd config is already set in v1alpha1 config (.cluster.etcd)'];

  return kinds.includes('EtcdCAConfig') ? [] : ['EtcdMemberConfig requires the EtcdCAConfig document to be present'];
}

function endpointError(endpoint: string): string | undefined {
  const match = /^([a-z]+):\/\/(\[[^\]]*\]|[^/:[\]]*)(?::(\d+))?/.exec(endpoint);
  if (match === null || match[2] === '') return 'hostname must not be blank';
  return match[1] === 'https' ? undefined : 'scheme should be https';
}

function installErrors(legacy: Tree, facts: ConfigFacts, context: ValidationContext): readonly string[] {
  if (context.mode !== 'metal') return [];

  const install = at(legacy, 'machine', 'install');
  const hasUnattended = facts.install?.isUnattended === true;
  if (install === undefined)
    return installIsOptional(context.version) || hasUnattended
      ? []
      : ['install instructions are required in "metal" mode'];

  if (facts.install?.device === undefined && facts.install?.selector === undefined && !hasUnattended) {
    return ['either install disk or diskSelector should be defined'];
  }

  return [];
}

function warningsOf(legacy: Tree | undefined, version: TalosVersion): readonly string[] {
  const warnings: string[] = [];
  if (installIsOptional(version) && at(legacy, 'machine', 'files') !== undefined)
    warnings.push('.machine.files is deprecated; use dedicated configuration documents instead');
  if (flagAt(legacy, 'persist') === false) warnings.push('.persist is deprecated');
  return warnings;
}
