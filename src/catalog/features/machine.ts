/** Small machine features: UPS, guest agent, watchdog, LLDP, registry mirrors. */
import { isRecord } from '../../base/record.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Probe } from '../probes/probe.ts';
import { isAtLeastMinor } from '../version.ts';
import { serviceConfig, talosDocument } from './documents.ts';
import type { FeatureConfig, FeatureDefinition, FeatureDocument, FeatureUse } from './feature.ts';
import { mapOption, secretOption, textOption, textsOption } from './options.ts';

const EXTENSIONS = 'https://github.com/siderolabs/extensions/tree/main';

export const NUT_CLIENT: FeatureDefinition = {
  name: 'nut-client',
  title: 'Shut down when the UPS battery runs low (NUT)',
  options: {
    ups: { kind: 'text', brief: 'the UPS and its NUT server: rack@10.0.9.5', isRequired: true },
    username: { kind: 'text', brief: 'the user on the NUT server', isRequired: true },
    password: {
      kind: 'secret',
      brief: 'the password of the NUT user',
      isRequired: true,
      sample: 'sample-of-a-rehearsal',
    },
    powerValue: { kind: 'number', brief: 'the number of power supplies that this UPS feeds; 1 by default' },
  },
  image: () => ({ extensions: ['nut-client'] }),
  serviceConfigs: ['nut-client'],
  config: (use) => ({
    documents: [
      serviceConfig('nut-client', {
        configFiles: [{ mountPath: '/usr/local/etc/nut/upsmon.conf', content: upsmonConf(use) }],
      }),
    ],
  }),
  checks: () => [{ kind: 'unseen', what: 'the UPS should be reported as online in `ichor logs NODE ext-nut-client`' }],
  removal: ['Remove the feature; an upgrade removes the extension, and then its config document goes.'],
  notes: ['SHUTDOWNCMD is /sbin/poweroff, the only shutdown command on Talos.'],
  source: `${EXTENSIONS}/power/nut-client`,
};

function upsmonConf(use: FeatureUse): string {
  const { options } = use;
  const ups = textOption(options, 'ups') ?? '';
  const user = textOption(options, 'username') ?? '';
  const power = options['powerValue'] ?? 1;

  return [
    `MONITOR ${ups} ${String(power)} ${user} ${secretOption(use, 'password') ?? ''} secondary`,
    'SHUTDOWNCMD "/sbin/poweroff"',
    '',
  ].join('\n');
}

export const QEMU_GUEST_AGENT: FeatureDefinition = {
  name: 'qemu-guest-agent',
  title: 'QEMU guest agent',
  options: {},
  image: () => ({ extensions: ['qemu-guest-agent'] }),
  checks: () => [{ kind: 'unseen', what: 'the hypervisor should show the machine’s addresses' }],
  removal: ['An upgrade removes the extension.'],
  notes: ['The agent device of the VM must be switched on: without it the service waits for ever.'],
  source: `${EXTENSIONS}/guest-agents/qemu-guest-agent`,
};

const WATCHDOG_CONFIG = 'WatchdogTimerConfig';

export const WATCHDOG: FeatureDefinition = {
  name: 'watchdog',
  title: 'Hardware watchdog: the machine restarts when Talos hangs',
  options: {
    timeout: { kind: 'text', brief: 'how long Talos can hang before the machine resets; 5m by default' },
    device: { kind: 'text', brief: 'the watchdog device; /dev/watchdog0 by default' },
    driver: { kind: 'text', brief: 'kernel module of the device', values: ['iTCO_wdt', 'sp5100_tco', 'i6300esb'] },
  },
  image: ({ options }) => {
    const driver = textOption(options, 'driver');
    return driver === undefined ? {} : { modules: [{ name: driver }] };
  },
  config: ({ options }) => ({
    documents: [
      talosDocument(WATCHDOG_CONFIG, {
        device: textOption(options, 'device') ?? '/dev/watchdog0',
        timeout: textOption(options, 'timeout') ?? '5m',
      }),
    ],
  }),
  checks: ({ options, node }) => {
    const device = (textOption(options, 'device') ?? '/dev/watchdog0').replace(/^\/dev\//, '');
    const timer: Probe = {
      kind: 'resource',
      namespace: 'runtime',
      type: 'WatchdogTimerStatuses.runtime.talos.dev',
      id: 'timer',
    };

    // A patch may override the device and timeout.
    if (node.isPatched(WATCHDOG_CONFIG)) return [timer];

    return [timer, { kind: 'watchdog', device, timeout: textOption(options, 'timeout') ?? '5m' }];
  },
  removal: ['The config document is removed: the timer is disarmed, and nothing stays on disk.'],
  notes: ['Choose two minutes or more: the timer keeps running during a long kexec.'],
  source: 'https://docs.siderolabs.com/talos/latest/build-and-extend-talos/cluster-operations-and-maintenance/watchdog',
};

export const LLDPD: FeatureDefinition = {
  name: 'lldpd',
  title: 'LLDP: the node and its switch discover each other',
  options: { config: { kind: 'text', brief: 'lldpd.conf' } },
  image: () => ({ extensions: ['lldpd'] }),
  serviceConfigs: ['lldpd'],
  config: ({ options }) => ({
    documents: [
      serviceConfig('lldpd', {
        // lldpd does not start until this file exists, so the default is a file with just a comment.
        configFiles: [
          { mountPath: '/usr/local/etc/lldpd/lldpd.conf', content: textOption(options, 'config') ?? '# defaults\n' },
        ],
      }),
    ],
  }),
  removal: ['Remove the feature; an upgrade removes the extension, and then its config document goes.'],
  source: `${EXTENSIONS}/network/lldpd`,
};

export const REGISTRY_MIRRORS: FeatureDefinition = {
  name: 'registry-mirrors',
  title: 'Mirrors of image registries, also for Talos’s own images',
  options: {
    mirrors: {
      kind: 'map',
      brief: 'mirrors by registry: a list of URLs, or {endpoints: […], overridePath: true, skipFallback: true}',
      isRequired: true,
    },
    auth: { kind: 'map', brief: 'credentials by mirror host: {username: …, password: a secret reference}' },
  },
  config: mirrorConfig,
  lint: ({ options }) =>
    Object.entries(mapOption(options, 'mirrors'))
      .filter(([, value]) => mirrorOf(value).endpoints.length === 0)
      .map(([name]) => ({
        ...byRule('mirror-without-endpoint'),
        message: `the mirror of ${name} has no endpoint: its images come from the registry itself`,
        hint: `Write \`${name}: [https://mirror.example]\`.`,
        option: 'mirrors',
      })),
  checks: () => [{ kind: 'unseen', what: 'image pulls should appear in each mirror’s log' }],
  removal: ['The config documents are removed: images come from their own registries again.'],
  notes: [
    'A mirror that lives in the cluster cannot serve the images that the cluster needs to come up: leave skipFallback off.',
    'Credentials are looked up by the host of the mirror, not by the original registry.',
  ],
  source:
    'https://docs.siderolabs.com/talos/latest/configure-your-talos-cluster/images-container-runtime/pull-through-cache',
};

interface Mirror {
  readonly endpoints: readonly string[];
  readonly overridePath?: boolean;
  readonly skipFallback?: boolean;
}

function mirrorConfig({ options, node }: FeatureUse): FeatureConfig {
  const mirrors = Object.entries(mapOption(options, 'mirrors')).map(
    ([name, value]) => [name, mirrorOf(value)] as const,
  );
  const auth = Object.entries(mapOption(options, 'auth'));
  if (isAtLeastMinor(node.talos, '1.12')) {
    return {
      documents: [
        ...mirrors.map(([name, { endpoints, overridePath, skipFallback }]) =>
          talosDocument('RegistryMirrorConfig', {
            name,
            endpoints: endpoints.map((url) => ({ url, ...(overridePath === true ? { overridePath } : {}) })),
            ...(skipFallback === true ? { skipFallback } : {}),
          }),
        ),
        ...auth.map(([name, value]) =>
          talosDocument('RegistryAuthConfig', { name, ...(isRecord(value) ? value : {}) }),
        ),
      ],
    };
  }

  const registries: FeatureDocument = {
    mirrors: Object.fromEntries(mirrors),
    ...(auth.length === 0 ? {} : { config: Object.fromEntries(auth.map(([name, value]) => [name, { auth: value }])) }),
  };

  return { documents: [{ machine: { registries } }] };
}

function mirrorOf(value: unknown): Mirror {
  if (!isRecord(value)) return { endpoints: textsOption({ value }, 'value') };
  return {
    endpoints: textsOption(value, 'endpoints'),
    ...(value['overridePath'] === true ? { overridePath: true } : {}),
    ...(value['skipFallback'] === true ? { skipFallback: true } : {}),
  };
}
