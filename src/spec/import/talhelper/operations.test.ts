import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { jsonPatchToMerge } from './operations.ts';

test('JSON patch operations become a strategic merge if a merge can express them', () => {
  const merge = jsonPatchToMerge(`
- { op: remove, path: /cluster/apiServer/admissionControl }
- { op: add, path: /machine/sysctls/net.ipv4.conf.all~1x, value: "1" }
- { op: replace, path: /machine/kubelet/registerWithFQDN, value: false }
- { op: add, path: /machine/certSANs/-, value: a.example }
- { op: replace, path: /cluster/controlPlane/localAPIServerPort, value: 7443 }
`);

  expect(parse(merge ?? '')).toEqual({
    cluster: {
      apiServer: { admissionControl: { $patch: 'delete' } },
      controlPlane: { localAPIServerPort: 7443 },
    },
    machine: {
      sysctls: { 'net.ipv4.conf.all/x': '1' },
      kubelet: { registerWithFQDN: false },
      certSANs: ['a.example'],
    },
  });
});

test.each([
  ['a list index', '[{ op: remove, path: /machine/certSANs/0 }]'],
  ['an empty value, which a merge ignores', '[{ op: add, path: /machine/env/A, value: "" }]'],
  ['a list, to which a merge would append', '[{ op: replace, path: /machine/certSANs, value: [a] }]'],
  ['a test', '[{ op: test, path: /machine/type, value: worker }]'],
  ['a path below a removed path', '[{ op: remove, path: /machine/env }, { op: add, path: /machine/env/A, value: a }]'],
  ['already a merge', 'machine: {}'],
  ['a template', '[{ op: add, path: /machine/env/A, value: "{{ .A }}" }]'],
])('a patch is not converted: %s', (_, text) => {
  expect(jsonPatchToMerge(text)).toBeUndefined();
});
