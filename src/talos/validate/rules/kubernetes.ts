/** Rules of the Kubernetes documents (Talos' `config/types/k8s`, 1.14). */
import { formatGoUrl } from '../../values/go-url.ts';
import { dnsSubdomainProblem, endpointProblem, isSubnetFilter, pemProblem, quote } from '../checks.ts';
import { at, entries, integer, isSet, items, text, url } from '../field.ts';
import type { Field } from '../field.ts';
import { nodeAnnotations, nodeLabels, nodeTaints, podResources } from './kubernetes-shared.ts';
import { all, refuseRepeats, since } from '../rule.ts';
import type { DocumentRule, DocumentRules, RuleContext } from '../rule.ts';
import { kubeNetwork } from './kubernetes-network.ts';
import { requireName } from './links.ts';
import { isCertificate, isPrivateKey, pairProblems } from './registries.ts';
import { webhookKubeconfig } from './webhook-kubeconfig.ts';

export const kubernetesRules: DocumentRules = {
  KubeAPIServerConfig: all(image, apiServerArguments, resources),
  KubeControllerManagerConfig: unlessDisabled(all(image, resources)),
  KubeSchedulerConfig: unlessDisabled(all(image, resources)),
  KubeProxyConfig: unlessDisabled(all(image, proxyMode, resources)),
  KubeletConfig: all(image, (document, context) => protectedFields(at(document, 'config'), context)),
  KubeAPIServerCAConfig: all(issuingCa(false), acceptedCas),
  KubeAggregatorCAConfig: all(issuingCa(true), acceptedCas),
  KubeAdmissionControlConfig: requireName,
  KubeAuthenticationWebhookConfig: authenticationWebhook,
  KubeAuthorizerConfig: all(authorizer, authorizerConnection),
  KubeCredentialProviderConfig: credentialFiles,
  KubeClusterConfig: cluster,
  KubeEtcdEncryptionConfig: (document, context) => notEmpty(at(document, 'config'), context),
  KubeExternalManifestConfig: all(manifestName, manifestUrl),
  KubeInlineManifestConfig: manifestName,
  KubeStaticPodConfig: all(manifestName, (document, context) => notEmpty(at(document, 'pod'), context)),
  KubeFlannelCNIConfig: all(flannel, resources),
  KubePrismConfig: kubePrism,
  KubeNetworkConfig: kubeNetwork,
  KubeNodeConfig: node,
  KubeServiceAccountConfig: serviceAccount,
  KubeTalosAPIAccessConfig: apiAccess,
};

function unlessDisabled(rule: DocumentRule): DocumentRule {
  return (document, context) => {
    if (at(document, 'enabled').value !== false) rule(document, context);
  };
}

function image(document: Field, context: RuleContext): void {
  if (text(at(document, 'image')) === '') context.error(at(document, 'image'), 'an image is required');
}

function resources(document: Field, context: RuleContext): void {
  podResources(at(document, 'resources'), context);
}

const DENIED_ARGUMENTS = [
  ['anonymous-auth', 'KubeAuthenticationConfig'],
  ['oidc-', 'KubeAuthenticationConfig'],
  ['authentication-config', 'KubeAuthenticationConfig'],
  ['authorization-config', 'KubeAuthorizerConfig'],
  ['authorization-mode', 'KubeAuthorizerConfig'],
  ['authorization-webhook-', 'KubeAuthorizerConfig'],
] as const;

const DENIED_SINCE_1_15 = [
  ...DENIED_ARGUMENTS,
  ['authentication-token-webhook-', 'KubeAuthenticationWebhookConfig'],
] as const;

function apiServerArguments(document: Field, context: RuleContext): void {
  const prefixes = since(context, '1.15') ? DENIED_SINCE_1_15 : DENIED_ARGUMENTS;

  for (const [name, field] of entries(at(document, 'extraArgs'))) {
    const denied = prefixes.find(([prefix]) => name.startsWith(prefix));
    if (denied !== undefined)
      context.error(field, `the argument ${name} is not allowed: write a ${denied[1]} document instead`);
  }
}

function proxyMode(document: Field, context: RuleContext): void {
  const mode = at(document, 'mode');
  if (text(mode) === 'iptables' || text(mode) === 'ipvs')
    context.warning(mode, `the mode ${text(mode)} is deprecated: use nftables where it works`);
  else if (text(mode) !== '' && text(mode) !== 'nftables')
    context.error(mode, `the mode must be nftables, iptables or ipvs, not ${quote(text(mode))}`);

  if (entries(at(document, 'extraArgs')).length > 0)
    context.warning(
      at(document, 'extraArgs'),
      'kube-proxy may ignore these arguments because it has a configuration file: use the config field instead',
    );
}

/** Fields of the kubelet's configuration that Talos sets itself. */
const PROTECTED_KUBELET_FIELDS = [
  'apiVersion',
  'authentication',
  'authorization',
  'cgroupRoot',
  'kind',
  'kubeletCgroups',
  'port',
  'protectKernelDefaults',
  'resolvConf',
  'rotateCertificates',
  'systemCgroups',
  'staticPodPath',
  'seccompDefault',
];

export function protectedFields(config: Field, context: RuleContext): void {
  for (const [name, field] of entries(config)) {
    if (PROTECTED_KUBELET_FIELDS.includes(name))
      context.error(field, `the kubelet setting ${name} is managed by Talos`);
  }
}

export function issuingCa(isRequired: boolean): DocumentRule {
  return (document, context) => {
    const ca = at(document, 'issuingCA');
    if (!isSet(ca)) {
      if (isRequired) context.error(ca, 'an issuing CA is required');
      return;
    }

    const problems = pairProblems(ca);
    for (const { field, reason } of problems) context.error(field, reason);
    if (problems.length > 0) return;

    if (!isCertificate(text(at(ca, 'cert')))) context.error(at(ca, 'cert'), 'the certificate cannot be read');
    if (!isPrivateKey(text(at(ca, 'key')))) context.error(at(ca, 'key'), 'the key cannot be read');
  };
}

export function acceptedCas(document: Field, context: RuleContext): void {
  for (const ca of items(at(document, 'acceptedCAs'))) {
    const problem = pemProblem(text(ca), 'CERTIFICATE');
    if (problem !== undefined) context.error(ca, problem);
  }
}

const AUTHORIZERS = ['Node', 'RBAC', 'Webhook'];

function authorizer(document: Field, context: RuleContext): void {
  requireName(document, context);
  const type = at(document, 'type');
  if (!AUTHORIZERS.includes(text(type)))
    context.error(type, `the type must be one of ${AUTHORIZERS.join(', ')}, not ${quote(text(type))}`);
  const webhook = at(document, 'webhook');
  const hasWebhook = entries(webhook).length > 0;
  if (text(type) === 'Webhook' && !hasWebhook)
    context.error(webhook, 'an authorizer of type Webhook needs the webhook field');
  if (text(type) !== 'Webhook' && hasWebhook)
    context.warning(webhook, 'webhook is for authorizers of type Webhook only');
}

function authorizerConnection(document: Field, context: RuleContext): void {
  if (!since(context, '1.15')) return;

  const name = at(document, 'name');
  const problem = text(name) === '' ? undefined : dnsSubdomainProblem(text(name));
  if (problem !== undefined) context.error(name, problem);

  const kubeconfig = at(document, 'kubeconfig');
  const connection = at(document, 'webhook', 'connectionInfo');
  const hasConnection = connection.value !== undefined;

  if (text(at(document, 'type')) !== 'Webhook') {
    if (text(kubeconfig) !== '') context.error(kubeconfig, 'kubeconfig is for authorizers of type Webhook only');
  } else if (text(kubeconfig) !== '') {
    if (hasConnection) context.error(connection, 'connectionInfo and kubeconfig are mutually exclusive');
    webhookKubeconfig(kubeconfig, context);
  } else if (!hasConnection) context.error(kubeconfig, 'an authorizer of type Webhook needs a kubeconfig');
  else if (text(at(connection, 'type')) === 'KubeConfigFile')
    context.error(connection, "the API server cannot read a file of the host: put the file's text into kubeconfig");
}

function authenticationWebhook(document: Field, context: RuleContext): void {
  const kubeconfig = at(document, 'kubeconfig');
  if (text(kubeconfig) === '') context.error(kubeconfig, 'a kubeconfig is required');
  else webhookKubeconfig(kubeconfig, context);

  const version = at(document, 'version');
  if (!['', 'v1', 'v1beta1'].includes(text(version)))
    context.error(version, `the version must be v1 or v1beta1, not ${quote(text(version))}`);
  if (integer(at(document, 'cacheTTL')) < 0) context.error(at(document, 'cacheTTL'), 'cacheTTL cannot be negative');
}

function credentialFiles(document: Field, context: RuleContext): void {
  const files = at(document, 'configFiles');
  if (items(files).length > 0 && entries(at(document, 'configuration')).length === 0)
    context.error(files, 'configFiles needs a configuration');

  const names = items(files).map((file) => at(file, 'name'));
  for (const name of names) {
    if (!/^[^./\\][^/\\]*$/.test(text(name))) context.error(name, `${quote(text(name))} is not a plain file name`);
  }

  refuseRepeats(names, context);
}

function cluster(document: Field, context: RuleContext): void {
  if (text(at(document, 'clusterName')) === '') context.error(at(document, 'clusterName'), 'clusterName is required');
  const endpoint = at(document, 'endpoint');
  const parsed = url(endpoint);
  const problem =
    parsed === undefined ? 'an endpoint is required' : endpointProblem(formatGoUrl(parsed), context.minor);
  if (problem !== undefined) context.error(endpoint, problem);
}

function notEmpty(field: Field, context: RuleContext): void {
  if (entries(field).length === 0) context.error(field, 'it is required');
}

function manifestName(document: Field, context: RuleContext): void {
  const name = at(document, 'name');
  const problem = text(name) === '' ? 'a name is required' : dnsSubdomainProblem(text(name));
  if (problem !== undefined) context.error(name, problem);
}

function manifestUrl(document: Field, context: RuleContext): void {
  const field = at(document, 'url');
  const parsed = url(field);
  if (parsed === undefined) context.error(field, 'a URL is required');
  else if (parsed.scheme !== 'http' && parsed.scheme !== 'https')
    context.error(field, 'the URL must begin with http:// or https://');
}

function flannel(document: Field, context: RuleContext): void {
  if (text(at(document, 'backendType')) === '') context.error(at(document, 'backendType'), 'backendType is required');
  if (integer(at(document, 'healthzPort')) === 0) return;

  for (const argument of items(at(document, 'extraArgs'))) {
    if (/^-*healthz-(?:port|ip)(?:=|$)/.test(text(argument)))
      context.error(argument, `${text(argument)} and healthzPort are mutually exclusive`);
  }
}

function kubePrism(document: Field, context: RuleContext): void {
  const port = at(document, 'port');
  if (integer(port) < 1 || integer(port) > 65535) context.error(port, 'the port must be between 1 and 65535');
}

function node(document: Field, context: RuleContext): void {
  for (const subnet of items(at(document, 'nodeIP', 'validSubnets'))) {
    if (!isSubnetFilter(text(subnet))) context.error(subnet, `${quote(text(subnet))} is not a subnet or address`);
  }
  nodeLabels(at(document, 'labels'), context);
  nodeAnnotations(at(document, 'annotations'), context);
  nodeTaints(at(document, 'taints'), context);
}

function serviceAccount(document: Field, context: RuleContext): void {
  const key = at(document, 'issuer', 'privateKey');
  if (text(key) === '') context.error(key, 'issuer.privateKey is required');
  else if (!isPrivateKey(text(key))) context.error(key, 'the private key cannot be read');
  const issuer = at(document, 'issuer', 'issuerURL');
  if (url(issuer) === undefined) context.error(issuer, 'issuer.issuerURL is required');
}

export const TALOS_ROLES = ['os:admin', 'os:operator', 'os:reader', 'os:etcd:backup', 'os:impersonator'];
/** Roles added in Talos 1.13. */
export const ROLES_SINCE_1_13 = ['os:image:verifier', 'os:meta:writer'];

function apiAccess(document: Field, context: RuleContext): void {
  const roles = items(at(document, 'allowedRoles'));
  if (roles.length === 0) context.warning(at(document, 'allowedRoles'), 'no role is allowed, so access is blocked');
  for (const role of roles) {
    if (![...TALOS_ROLES, ...ROLES_SINCE_1_13].includes(text(role)))
      context.error(role, `${quote(text(role))} is not a Talos role`);
  }
}
