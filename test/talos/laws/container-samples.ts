/** The samples that a control plane in a container can show: its network namespace, its files, the kubelet and the control plane. */
import { SITE } from '../cluster/site.ts';
import { FILE_SAMPLES } from './file-samples.ts';
import { document, sample, sysctl, type Sample } from './sample.ts';

const machine = (fields: object): object => ({ machine: fields });
const cluster = (fields: object): object => ({ cluster: fields });

function kubeletSetting<Value>(key: string, values: readonly [Value, Value], also = '$^'): Sample {
  const patch = (value: Value): object => machine({ kubelet: { extraConfig: { [key]: value } } });
  return sample(`kubelet ${key}`, new RegExp(`^kubelet\\.${key}|${also}`), patch, values);
}

function kubeletArgument(name: string, values: readonly [string, string], also: string): Sample {
  const patch = (value: string): object => machine({ kubelet: { extraArgs: { [name]: value } } });
  const own = sample(`kubelet --${name}`, new RegExp(`^process kubelet --${name}|${also}`), patch, values);
  return { ...own, says: new RegExp(name) };
}

const PROGRAMS = {
  apiServer: 'kube-apiserver',
  controllerManager: 'kube-controller-manager',
  scheduler: 'kube-scheduler',
} as const;

function argument(component: keyof typeof PROGRAMS, name: string, values: readonly [string, string]): Sample {
  const patch = (value: string): object => cluster({ [component]: { extraArgs: { [name]: value } } });
  const shows = new RegExp(`^(process|pod) ${PROGRAMS[component]} --${name}$`);
  return sample(`${PROGRAMS[component]} --${name}`, shows, patch, values);
}

const SYSCTLS = [
  sysctl('net.core.somaxconn', ['32768', '65535']),
  sysctl('net.ipv4.tcp_rmem', ['4096 87380 33554432', '4096 131072 67108864']),
  sysctl('net.ipv4.tcp_wmem', ['4096 65536 33554432', '4096 131072 67108864']),
  sysctl('net.ipv4.tcp_fastopen', ['3', '2']),
  sysctl('net.ipv4.tcp_mtu_probing', ['1', '2']),
  sysctl('net.ipv4.tcp_slow_start_after_idle', ['0', '1']),
  sysctl('net.ipv4.tcp_notsent_lowat', ['131072', '16384']),
  sysctl('net.ipv4.tcp_keepalive_time', ['300', '120']),
  sysctl('net.ipv4.ip_local_port_range', ['10240 65000', '20000 65000']),
  sysctl('net.ipv4.ip_unprivileged_port_start', ['0', '80']),
  sysctl('net.ipv4.ping_group_range', ['0 2147483647', '0 65535']),
  sysctl('net.ipv4.conf.all.rp_filter', ['2', '0']),
  sysctl('net.ipv4.conf.default.arp_announce', ['2', '1'], /conf.[\w-]+.arp_announce/),
  sysctl('net.ipv6.conf.default.accept_ra', ['0', '1'], /conf.[\w-]+.accept_ra$/),
];

const KUBELET = [
  kubeletSetting('maxPods', [150, 200], String.raw`^Node\.\w+\.pods`),
  kubeletSetting('serializeImagePulls', [true, false]),
  kubeletSetting('imageGCHighThresholdPercent', [90, 95]),
  kubeletSetting('imageMaximumGCAge', ['168h', '72h']),
  kubeletSetting('kubeReserved', [{ memory: '256Mi' }, { memory: '512Mi' }]),
  kubeletSetting('featureGates', [{ ImageVolume: true }, { ImageVolume: false }]),
  kubeletSetting('containerLogMaxSize', ['50Mi', '20Mi']),
  kubeletArgument('node-labels', ['zone=attic', 'zone=cellar'], String.raw`^Node\.labels\.zone`),
  kubeletArgument('v', ['2', '3'], String.raw`^kubelet\.logging\.verbosity`),
  sample('node label', /^Node\.labels\.rack/, (rack) => machine({ nodeLabels: { rack } }), ['one', 'two']),
  sample('node annotation', /^Node\.annotations\.owner/, (owner) => machine({ nodeAnnotations: { owner } }), [
    'ops',
    'dev',
  ]),
  sample(
    'node taint',
    /^Node\.taints\.storage|^kubelet\.registerWithTaints/,
    (value) => machine({ nodeTaints: { storage: `${value}:PreferNoSchedule` } }),
    ['fast', 'slow'],
  ),
  sample(
    'static pod',
    /^pod (beacon|static)|^StaticPodStatuses.*beacon/,
    (seconds) => {
      const containers = [{ name: 'beacon', image: 'busybox', command: ['sleep', seconds] }];
      const spec = { hostNetwork: true, terminationGracePeriodSeconds: 1, containers };
      return machine({
        pods: [{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'beacon', namespace: 'kube-system' }, spec }],
      });
    },
    ['86400', '172800'],
  ),
];

const CONTROL_PLANE = [
  argument('apiServer', 'enable-aggregator-routing', ['true', 'false']),
  argument('apiServer', 'feature-gates', ['ImageVolume=true', 'ImageVolume=false']),
  argument('apiServer', 'event-ttl', ['2h', '30m']),
  argument('controllerManager', 'bind-address', ['0.0.0.0', '::']),
  argument('controllerManager', 'terminated-pod-gc-threshold', ['500', '50']),
  argument('scheduler', 'bind-address', ['0.0.0.0', '::']),
  sample(
    'API server resources',
    /^pod kube-apiserver resources/,
    (memory) => cluster({ apiServer: { resources: { requests: { memory } } } }),
    ['600Mi', '700Mi'],
  ),
  sample(
    'audit policy',
    /auditpolicy\.yaml/,
    (level) =>
      cluster({ apiServer: { auditPolicy: { apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules: [{ level }] } } }),
    ['None', 'Request'],
  ),
  sample(
    'Pod Security exemption',
    /admission-control-config\.yaml/,
    (namespace) => {
      const configuration = { exemptions: { namespaces: [namespace] } };
      return cluster({ apiServer: { admissionControl: [{ name: 'PodSecurity', configuration }] } });
    },
    ['rook-ceph', 'longhorn-system'],
  ),
  sample(
    'scheduler profile',
    /scheduler-config\.yaml/,
    (name) => {
      const profiles = [{ schedulerName: 'default-scheduler', plugins: { score: { disabled: [{ name }] } } }];
      const config = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration', profiles };
      return cluster({ scheduler: { config } });
    },
    ['ImageLocality', 'NodeAffinity'],
  ),
  sample('name in the API certificate', /^CertSANs\/k8s/, (name) => cluster({ apiServer: { certSANs: [name] } }), [
    'k8s.lab.test',
    'kube.lab.test',
  ]),
  sample(
    'Talos API for pods',
    /^Manifests|^KubernetesAccessConfigs/,
    (namespace) => {
      const access = { enabled: true, allowedRoles: ['os:reader'], allowedKubernetesNamespaces: [namespace] };
      return machine({ features: { kubernetesTalosAPIAccess: access } });
    },
    ['system-upgrade', 'actions-runner'],
  ),
];

const HOST = [
  sample('name in the Talos certificate', /^CertSANs\/api/, (name) => machine({ certSANs: [name] }), [
    'talos.lab.test',
    'node.lab.test',
  ]),
  sample(
    'registry mirror',
    /quay\.io/,
    (port) => machine({ registries: { mirrors: { 'quay.io': { endpoints: [`http://mirror.lab.test:${port}`] } } } }),
    [5000, 5001],
  ),
  {
    ...sample(
      'containerd setting',
      /^file \/etc\/cri\/conf\.d\/(cri\.toml|[\w-]*spegel)/,
      (value) => {
        const content = `[plugins."io.containerd.cri.v1.images"]\n  discard_unpacked_layers = ${value}\n`;
        return document('CRICustomizationConfig', { name: 'spegel', content });
      },
      [false, true],
    ),
    needs114: true,
  } as const,
  sample(
    'seccomp profile',
    /seccomp/,
    (defaultAction) => machine({ seccompProfiles: [{ name: 'audit.json', value: { defaultAction } }] }),
    ['SCMP_ACT_LOG', 'SCMP_ACT_ALLOW'],
  ),
  sample(
    'kernel log destination',
    /^KmsgLogConfigs/,
    (port) => document('KmsgLogConfig', { name: 'remote', url: `udp://127.0.0.1:${port}/` }),
    [6050, 6060],
  ),
  sample(
    'host entry',
    /^(file|process \w+) \/etc\/hosts/,
    (name) => machine({ network: { extraHostEntries: [{ ip: '10.5.0.200', aliases: [name] }] } }),
    ['nas.lab.test', 'backup.lab.test'],
  ),
];

/** The documents that have taken the place of v1alpha1 fields. */
const DOCUMENTS = [
  sample(
    'RegistryMirrorConfig',
    /mirror\.gcr\.io/,
    (port) =>
      document('RegistryMirrorConfig', {
        name: 'mirror.gcr.io',
        endpoints: [{ url: `http://spegel.lab.test:${port}` }],
      }),
    [29999, 30020],
  ),
  sample(
    'RegistryTLSConfig',
    /harbor\.lab\.test/,
    (insecureSkipVerify) => document('RegistryTLSConfig', { name: 'harbor.lab.test', insecureSkipVerify }),
    [true, false],
  ),
  ...[
    sample(
      'RegistryAuthConfig',
      /^file \/etc\/cri\/conf\.d\/(cri\.toml|01-registries)/,
      (username) => document('RegistryAuthConfig', { name: 'private.lab.test', username, password: 'of-the-lab' }),
      ['robot', 'puller'],
    ),
    sample(
      'SysctlConfig',
      /tcp_fin_timeout/,
      (value) => document('SysctlConfig', { params: { 'net.ipv4.tcp_fin_timeout': value } }),
      ['30', '15'],
    ),
    sample(
      'OIDC',
      /authentication-config/,
      (audience) =>
        cluster({ apiServer: { extraArgs: { 'oidc-issuer-url': 'https://id.lab.test', 'oidc-client-id': audience } } }),
      ['kubernetes', 'headlamp'],
    ),
  ].map((one) => ({ ...one, needs114: true as const })),
];

const NETWORK = [
  sample(
    'names of members',
    /^HostDNSConfigs/,
    (resolveMemberNames) => machine({ features: { hostDNS: { resolveMemberNames } } }),
    [true, false],
  ),
  {
    ...sample('MTU', /mtu$|^file \/run\/flannel/, (mtu) => document('LinkConfig', { name: 'eth0', mtu }), [1450, 1400]),
    says: /MTU/,
  },
  sample(
    'static route',
    /10\.7[78]\.0\.0/,
    (destination) => document('LinkConfig', { name: 'eth0', routes: [{ destination, gateway: SITE.gateway }] }),
    ['10.77.0.0/16', '10.78.0.0/16'],
  ),
  sample('blackhole route', /10\.8[78]\.0\.0/, (name) => document('BlackholeRouteConfig', { name }), [
    '10.87.0.0/16',
    '10.88.0.0/16',
  ]),
  sample(
    'bridge',
    /^\w+Statuses.*br-vms|br-vms\/mtu$/,
    (mtu) => document('BridgeConfig', { name: 'br-vms', mtu }),
    [1300, 1280],
  ),
  sample(
    'firewall rule',
    /^NfTablesChains/,
    (port) =>
      document('NetworkRuleConfig', {
        name: 'node-exporter',
        portSelector: { ports: [port], protocol: 'tcp' },
        ingress: [{ subnet: SITE.subnet }],
      }),
    [9100, 9101],
  ),
];

export const CONTAINER_SAMPLES: readonly Sample[] = [
  ...SYSCTLS,
  ...KUBELET,
  ...CONTROL_PLANE,
  ...HOST,
  ...DOCUMENTS,
  ...FILE_SAMPLES,
  ...NETWORK,
];
