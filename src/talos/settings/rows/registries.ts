/** The settings of containerd and of the registries that it pulls from. */
import { LIVE, RESTARTS_CONTAINERD } from '../effect.ts';
import type { Row } from '../row.ts';
import { fieldsBelow, matchSettings } from '../setting.ts';

export const MIRRORS = matchSettings('machine.registries.mirrors', 'RegistryMirrorConfig');
export const REGISTRY_CREDENTIALS = matchSettings('machine.registries.config.*.auth', 'RegistryAuthConfig');

export const RUNTIME_SPEC = matchSettings('machine.baseRuntimeSpecOverrides', 'CRIBaseRuntimeSpecConfig');
export const CONTAINERD_FILES = matchSettings('CRICustomizationConfig');

const REGISTRY_TLS = matchSettings('machine.registries.config.*.tls', 'RegistryTLSConfig');
const RUNTIME_SPEC_FIELDS = matchSettings('machine.baseRuntimeSpecOverrides', 'CRIBaseRuntimeSpecConfig.overrides');

export const REGISTRY_ROWS: readonly Row[] = [
  { setting: matchSettings('machine.registries', 'RegistryTLSConfig'), effect: LIVE, visibility: 'text' },
  { setting: matchSettings('RegistryMirrorConfig'), effect: LIVE },
  { setting: MIRRORS, readBack: 'mirrors', visibility: 'public' },
  { setting: REGISTRY_CREDENTIALS, effect: RESTARTS_CONTAINERD, visibility: 'text' },
  { setting: fieldsBelow(REGISTRY_CREDENTIALS, 'password', 'auth', 'identityToken'), visibility: 'secret' },
  { setting: fieldsBelow(REGISTRY_TLS, 'clientIdentity.key'), visibility: 'secret' },

  { setting: matchSettings('machine.features.imageCache', 'ImageCacheConfig'), effect: LIVE, visibility: 'public' },
  { setting: matchSettings('ImageVerificationConfig'), effect: LIVE, visibility: 'public' },
  { setting: matchSettings('machine.seccompProfiles', 'SeccompProfileConfig'), effect: LIVE, visibility: 'public' },
  { setting: CONTAINERD_FILES, effect: RESTARTS_CONTAINERD, visibility: 'text' },

  {
    setting: RUNTIME_SPEC,
    effect: RESTARTS_CONTAINERD,
    memory: 'containers',
    visibility: 'text',
  },
  {
    setting: fieldsBelow(RUNTIME_SPEC_FIELDS, 'process.rlimits', 'process.capabilities', 'linux'),
    visibility: 'public',
  },
];
