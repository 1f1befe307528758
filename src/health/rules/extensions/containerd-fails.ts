import type { Rule } from '../../rule.ts';
import { crashesOf, combineFinders, inCrashes, onNodes } from '../../search.ts';
import { inspect, thenApply } from '../../remedy.ts';
import { YOUR_PATCHES } from '../../file-terms.ts';

export const containerdFails: Rule = {
  id: 'containerd-fails',
  component: 'runtime',
  follows: ['disk'],
  reads: ['symptoms'],
  title: 'containerd does not start',
  why: 'A config fragment is invalid, or specifies an unavailable snapshotter or default runtime. The data of containerd may also be damaged.',
  settings: ['machine.files', 'CRICustomizationConfig', 'machine.baseRuntimeSpecOverrides', 'CRIBaseRuntimeSpecConfig'],
  remedy: [
    `Remove the containerd config fragment from ${YOUR_PATCHES}`,
    thenApply(),
    '. The Talos API works without containerd.',
  ],
  withoutSetting: ['No patch changes its config. ', inspect('ichor logs NODE cri'), ' shows its log.'],
  renews: 'cri',
  texts: {
    containerd: [
      'failed to find snapshotter',
      'failed to generate scratch file',
      'unable to stat scratch file',
      'failed to load TOML',
      'no corresponding runtime configured in',
    ],
  },
  find: combineFinders(
    inCrashes(/^cri$/),
    onNodes((node) => ({ evidence: crashesOf(node, /^cri$/) })),
  ),
};
