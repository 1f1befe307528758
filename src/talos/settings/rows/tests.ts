/** The settings after whose change a run tests less than the pods, or more. */
import type { Row } from '../row.ts';
import { anyOf, matchSettings } from '../setting.ts';
import { MACHINE_CERTIFICATE_NAMES } from './control-plane.ts';
import { TIME, WATCHDOG } from './host.ts';
import { NODE_ANNOTATIONS, NODE_LABELS, NODE_TAINTS } from './kubelet.ts';
import { HOST_ENTRIES } from './network.ts';
import { CONTAINERD_FILES } from './registries.ts';
import { INSTALL } from './storage.ts';

export const TEST_ROWS: readonly Row[] = [
  // The test pods tolerate every taint, and select no label.
  { setting: anyOf(NODE_LABELS, NODE_ANNOTATIONS, NODE_TAINTS), test: 'none' },
  { setting: anyOf(INSTALL, TIME, WATCHDOG, MACHINE_CERTIFICATE_NAMES), test: 'none' },
  {
    setting: matchSettings(
      'debug',
      'machine.logging',
      'KmsgLogConfig',
      'EventSinkConfig',
      'FilesystemTrimConfig',
      'FilesystemScrubConfig',
      'DiskSMARTConfig',
      'cluster.adminKubeconfig',
      'machine.features.kubernetesTalosAPIAccess',
      'KubeTalosAPIAccessConfig',
    ),
    test: 'none',
  },
  {
    setting: anyOf(
      matchSettings(
        'machine.registries',
        'RegistryMirrorConfig',
        'RegistryAuthConfig',
        'RegistryTLSConfig',
        'TrustedRootsConfig',
      ),
      CONTAINERD_FILES,
      HOST_ENTRIES,
    ),
    test: 'registries',
  },
];
