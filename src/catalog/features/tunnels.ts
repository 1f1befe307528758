/** Tunnels and overlay networks other than Tailscale, each an extension with one configuration document. */
import { byRule } from '../../reference/rules/rules.ts';
import type { Probe } from '../probes/probe.ts';
import { isAtLeastMinor } from '../version.ts';
import { lanAddresses, serviceConfig } from './documents.ts';
import type { FeatureDefinition, FeatureUse } from './feature.ts';
import { ENVIRONMENT_OPTION, environmentLines, secretOption, textOption, textsOption } from './options.ts';

const EXTENSIONS = 'https://github.com/siderolabs/extensions/tree/main/network';
const REMOVAL = ['Remove the feature; an upgrade removes the extension, and then its config document goes.'];

export const CLOUDFLARED: FeatureDefinition = {
  name: 'cloudflared',
  title: 'Cloudflare Tunnel on the node',
  options: {
    token: { kind: 'secret', brief: 'token of the tunnel', isRequired: true, sample: 'sample-of-a-rehearsal' },
    metrics: { kind: 'text', brief: 'the address that serves metrics: 127.0.0.1:2000' },
    edgeIpVersion: { kind: 'text', brief: 'IP version towards Cloudflare', values: ['auto', '4', '6'] },
    environment: ENVIRONMENT_OPTION,
  },
  image: () => ({ extensions: ['cloudflared'] }),
  serviceConfigs: ['cloudflared'],
  config: (use) => ({
    documents: [
      service(use, 'cloudflared', {
        TUNNEL_TOKEN: secretOption(use, 'token'),
        TUNNEL_METRICS: textOption(use.options, 'metrics'),
        TUNNEL_EDGE_IP_VERSION: textOption(use.options, 'edgeIpVersion'),
      }),
    ],
  }),
  checks: () => [{ kind: 'unseen', what: 'Cloudflare should show the tunnel as healthy' }],
  removal: REMOVAL,
  stays: ['the tunnel stays at Cloudflare: delete it there'],
  source: `${EXTENSIONS}/cloudflared`,
};

export const NEWT: FeatureDefinition = {
  name: 'newt',
  title: 'Pangolin tunnel client on the node',
  options: {
    endpoint: { kind: 'text', brief: 'URL of the Pangolin server', isRequired: true },
    id: { kind: 'text', brief: 'id of the site', isRequired: true },
    secret: { kind: 'secret', brief: 'secret of the site', isRequired: true, sample: 'sample-of-a-rehearsal' },
    environment: ENVIRONMENT_OPTION,
  },
  image: () => ({ extensions: ['newt'] }),
  serviceConfigs: ['newt'],
  config: (use) => ({
    documents: [
      service(use, 'newt', {
        PANGOLIN_ENDPOINT: textOption(use.options, 'endpoint'),
        NEWT_ID: textOption(use.options, 'id'),
        NEWT_SECRET: secretOption(use, 'secret'),
      }),
    ],
  }),
  lint: ({ cluster }) =>
    cluster.nodesSharing('id') > 1
      ? [
          {
            ...byRule('newt-shared'),
            message: `${cluster.nodesSharing('id')} nodes would share one Pangolin site: only one of them is connected at a time`,
            hint: 'Select one node: nodes: [NAME].',
            option: 'id',
          },
        ]
      : [],
  removal: REMOVAL,
  stays: ['the site stays at Pangolin: delete it there'],
  source: `${EXTENSIONS}/newt`,
};

export const ZEROTIER: FeatureDefinition = {
  name: 'zerotier',
  title: 'ZeroTier overlay network on the node',
  options: {
    network: { kind: 'texts', brief: 'ids of the networks to join', isRequired: true },
    identity: {
      kind: 'secret',
      brief: 'the identity of the node; generated on the node when absent',
      sample: 'sample-of-a-rehearsal',
    },
    planet: { kind: 'text', brief: 'a custom planet file, in base64' },
    environment: ENVIRONMENT_OPTION,
  },
  image: () => ({ extensions: ['zerotier'] }),
  serviceConfigs: ['zerotier'],
  isOverlay: true,
  config: (use) => ({
    documents: [
      ...lanAddresses(use.node, use.cluster.subnet),
      service(use, 'zerotier', {
        ZEROTIER_NETWORK: textsOption(use.options, 'network').join(','),
        ZEROTIER_IDENTITY_SECRET: secretOption(use, 'identity'),
        ZEROTIER_PLANET: textOption(use.options, 'planet'),
      }),
    ],
  }),
  lint: ({ options, cluster }) =>
    options['identity'] !== undefined && cluster.nodesSharing('identity') > 1
      ? [
          {
            ...byRule('zerotier-shared-identity'),
            message: `${cluster.nodesSharing('identity')} nodes would share one identity: ZeroTier treats them as a single roaming device`,
            hint: 'Remove `identity`: each node then generates its own.',
            option: 'identity',
          },
        ]
      : [],
  checks: (use) => [
    ...overlayProbes('zt', use),
    { kind: 'unseen', what: 'the node should be authorised in the ZeroTier network' },
  ],
  removal: REMOVAL,
  stays: ['the nodes stay members of the network: remove them in its controller'],
  source: `${EXTENSIONS}/zerotier`,
};

export const NETBIRD: FeatureDefinition = {
  name: 'netbird',
  title: 'NetBird overlay network on the node',
  options: {
    setupKey: {
      kind: 'secret',
      brief: 'key with which the node joins',
      isRequired: true,
      sample: 'sample-of-a-rehearsal',
    },
    managementUrl: { kind: 'text', brief: 'URL of a self-hosted management server' },
    adminUrl: { kind: 'text', brief: 'URL of its web interface' },
    environment: ENVIRONMENT_OPTION,
  },
  image: () => ({ extensions: ['netbird'] }),
  serviceConfigs: ['netbird'],
  isOverlay: true,
  config: (use) => ({
    documents: [
      ...lanAddresses(use.node, use.cluster.subnet),
      service(use, 'netbird', {
        NB_SETUP_KEY: secretOption(use, 'setupKey'),
        NB_MANAGEMENT_URL: textOption(use.options, 'managementUrl'),
        NB_ADMIN_URL: textOption(use.options, 'adminUrl'),
      }),
    ],
  }),
  lint: ({ node }) =>
    isAtLeastMinor(node.talos, '1.13')
      ? []
      : [
          {
            ...byRule('netbird-identity-lost'),
            message: `on Talos ${node.talos} NetBird keeps its identity under /var/run: it joins as a new peer at every boot`,
            hint: 'Use a reusable setup key, or Talos 1.13.',
          },
        ],
  checks: (use) => overlayProbes('wt0', use),
  removal: REMOVAL,
  stays: ['the peers stay in NetBird: delete them there'],
  source: `${EXTENSIONS}/netbird`,
};

/** Nebula's files, in the order of its documentation. config.yml refers to the other three. */
const NEBULA_FILES = { config: 'config.yml', ca: 'ca.crt', cert: 'node.crt', key: 'node.key' } as const;

export const NEBULA: FeatureDefinition = {
  name: 'nebula',
  title: 'Nebula overlay network on the node',
  options: {
    config: { kind: 'text', brief: 'config.yml, or a reference to it', isRequired: true },
    ca: { kind: 'text', brief: 'certificate of the network, or a reference to it', isRequired: true },
    cert: { kind: 'text', brief: 'certificate of the node, or a reference to it', isRequired: true },
    key: { kind: 'secret', brief: 'key of the node', isRequired: true, sample: 'sample-of-a-rehearsal' },
  },
  image: () => ({ extensions: ['nebula'] }),
  serviceConfigs: ['nebula'],
  isOverlay: true,
  config: (use) => ({
    documents: [
      ...lanAddresses(use.node, use.cluster.subnet),
      serviceConfig('nebula', {
        configFiles: Object.entries(NEBULA_FILES).map(([option, file]) => ({
          mountPath: `/usr/local/etc/nebula/${file}`,
          content: secretOption(use, option) ?? '',
        })),
      }),
    ],
  }),
  lint: ({ cluster }) =>
    cluster.nodesSharing('cert') > 1
      ? [
          {
            ...byRule('nebula-shared-identity'),
            message: `${cluster.nodesSharing('cert')} nodes would share one certificate, and so one address in the network`,
            hint: 'Give each node its own `cert` and `key`, under its `features`.',
            option: 'cert',
          },
        ]
      : [],
  checks: (use) => overlayProbes('nebula1', use),
  removal: REMOVAL,
  source: `${EXTENSIONS}/nebula`,
};

export const BIRD: FeatureDefinition = {
  name: 'bird2',
  title: 'BIRD routing daemon',
  options: { config: { kind: 'text', brief: 'bird.conf, or a reference to it', isRequired: true } },
  image: () => ({ extensions: ['bird2'] }),
  serviceConfigs: ['bird2'],
  config: (use) => ({
    documents: [
      serviceConfig('bird2', {
        configFiles: [{ mountPath: '/usr/local/etc/bird.conf', content: secretOption(use, 'config') ?? '' }],
      }),
    ],
  }),
  checks: () => [{ kind: 'unseen', what: 'the BGP sessions should be Established' }],
  removal: REMOVAL,
  notes: ['BIRD restarts and drops its sessions on every config change.'],
  source: `${EXTENSIONS}/bird2`,
};

/** Checks that the overlay link is up and that the node address is still on the LAN. */
function overlayProbes(prefix: string, { cluster }: FeatureUse): readonly Probe[] {
  return [
    { kind: 'link', prefix },
    ...(cluster.subnet === undefined ? [] : [{ kind: 'node-address', range: cluster.subnet } as const]),
  ];
}

function service(use: FeatureUse, name: string, variables: Readonly<Record<string, string | undefined>>) {
  return serviceConfig(name, { environment: environmentLines(variables, use.options) });
}
