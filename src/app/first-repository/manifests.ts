/** The Kubernetes objects of a first repository, as the text that its owner will read and edit. Pure. */
import { SHOW_URL_LABEL } from '../../kubernetes/records.ts';
import type { AddressPool } from './address-pool.ts';

/** Holds all that Flux applies. Its key opens no file outside it. */
export const KUBERNETES_FOLDER = 'kubernetes';
export const FLUX_FOLDER: string = `${KUBERNETES_FOLDER}/flux`;
const APPS_FOLDER = `${KUBERNETES_FOLDER}/apps`;
export const PAGE_FILE: string = `${APPS_FOLDER}/hello/index.html`;
export const APP_SECRET_FILE: string = `${APPS_FOLDER}/hello/secret.sops.yaml`;
export const APP_IMAGE = 'docker.io/library/busybox:1.37.0';
/** Kubernetes keeps the start of the range for ports that are chosen by hand. */
const NODE_PORT = 30_080;

export interface ManifestOptions {
  readonly cluster: string;
  /** The way from the repository's root to the cluster file's folder: empty, or ending in a slash. */
  readonly prefix: string;
  readonly pool: AddressPool | undefined;
}

/** The files that need no encryption, by their paths from the cluster file's folder. */
export function manifestFiles({ cluster, prefix, pool }: ManifestOptions): Readonly<Record<string, string>> {
  const names = pool ? ['load-balancers', 'hello'] : ['hello'];
  const syncs = names.map((name) => [`${APPS_FOLDER}/${name}.yaml`, sync(name, `${prefix}${APPS_FOLDER}/${name}`)]);

  return {
    [`${FLUX_FOLDER}/kustomization.yaml`]: kustomization(['apps.yaml']),
    // The root that Ichor creates never prunes, so the list of applications gets a Kustomization that does.
    [`${FLUX_FOLDER}/apps.yaml`]: sync('apps', `${prefix}${APPS_FOLDER}`),
    [`${APPS_FOLDER}/kustomization.yaml`]: `${HOW_TO_ADD}${kustomization(names.map((name) => `${name}.yaml`))}`,
    ...Object.fromEntries(syncs),
    ...(pool && { [`${APPS_FOLDER}/load-balancers/addresses.yaml`]: loadBalancers(pool) }),
    [`${APPS_FOLDER}/hello/kustomization.yaml`]: `${kustomization(['namespace.yaml', 'secret.sops.yaml', 'deployment.yaml', 'service.yaml'])}${PAGE_GENERATOR}`,
    [`${APPS_FOLDER}/hello/namespace.yaml`]: NAMESPACE,
    [`${APPS_FOLDER}/hello/deployment.yaml`]: DEPLOYMENT,
    [`${APPS_FOLDER}/hello/service.yaml`]: service(pool !== undefined),
    [PAGE_FILE]: `<!doctype html>
<meta charset="utf-8">
<title>${cluster}</title>
<h1>Hello from ${cluster}</h1>
<p>Flux deployed this page from <code>${prefix.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}${PAGE_FILE}</code>. Edit that file, commit and push.</p>
`,
  };
}

/** The content of `APP_SECRET_FILE` before its encryption. */
export function appSecret(value: string): string {
  return `apiVersion: v1
kind: Secret
metadata:
  name: hello
  namespace: hello
stringData:
  EXAMPLE_TOKEN: "${value}"
`;
}

function kustomization(resources: readonly string[]): string {
  const items = resources.map((name) => `  - ${name}\n`).join('');
  return `apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources:\n${items}`;
}

const HOW_TO_ADD = `# Each application has a Kustomization of its own, so a mistake in one stops no other.
# To add one, create its directory, copy hello.yaml with another name and path, and list the copy here.
`;

/** Flux applies a Kustomization whole or not at all. `folder` starts at the repository's root. */
function sync(name: string, folder: string): string {
  return `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: ${name}
  namespace: flux-system
spec:
  path: ${JSON.stringify(`./${folder}`)}
  prune: true # what you remove from Git is deleted from the cluster
  interval: 10m
  retryInterval: 30s
  sourceRef:
    kind: GitRepository
    name: flux-system
  decryption:
    provider: sops
    secretRef:
      name: sops-age
`;
}

const PAGE_GENERATOR = `# The ConfigMap's name includes a hash of the page, so each edit replaces the pod.
configMapGenerator:
  - name: page
    namespace: hello
    files:
      - index.html
`;

const NAMESPACE = `apiVersion: v1
kind: Namespace
metadata:
  name: hello
  labels:
    pod-security.kubernetes.io/enforce: restricted
`;

const DEPLOYMENT = `apiVersion: apps/v1
kind: Deployment
metadata:
  name: hello
  namespace: hello
spec:
  selector:
    matchLabels:
      app: hello
  template:
    metadata:
      labels:
        app: hello
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 2 # httpd ignores SIGTERM
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: web
          image: ${APP_IMAGE}
          command: [httpd, -f, -p, "8080", -h, /www]
          envFrom: # only shows how a Secret from Git reaches a pod
            - secretRef:
                name: hello
          ports:
            - name: http
              containerPort: 8080
          readinessProbe:
            httpGet:
              path: /
              port: http
          resources:
            requests:
              cpu: 5m
              memory: 8Mi
            limits:
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: page
              mountPath: /www
      volumes:
        - name: page
          configMap:
            name: page
`;

function service(isBalanced: boolean): string {
  return `apiVersion: v1
kind: Service
metadata:
  name: hello
  namespace: hello
  labels:
    ${SHOW_URL_LABEL}: "true" # \`ichor apply\` ends with the URL of each Service that has this label
spec:
  type: ${isBalanced ? 'LoadBalancer' : 'NodePort'}
  selector:
    app: hello
  ports:
    - port: 80
      targetPort: 8080
${isBalanced ? '' : `      nodePort: ${NODE_PORT}\n`}`;
}

/** The pool is in `cilium.io/v2` from Cilium 1.18 on, the oldest that Ichor installs by default. */
function loadBalancers({ first, last }: AddressPool): string {
  return `# The addresses that LoadBalancer Services get. Keep them outside your DHCP pool.
apiVersion: cilium.io/v2
kind: CiliumLoadBalancerIPPool
metadata:
  name: lan
spec:
  blocks:
    - start: ${first}
      stop: ${last}
---
# One node answers ARP for each of those addresses.
apiVersion: cilium.io/v2alpha1
kind: CiliumL2AnnouncementPolicy
metadata:
  name: lan
spec:
  loadBalancerIPs: true
`;
}
