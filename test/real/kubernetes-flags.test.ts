/** The catalogue's arguments and feature gates, against the programs of the lab's two versions of Kubernetes. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  argumentProblem,
  gateRemovedIn,
  REMOVED_ARGUMENTS,
  REMOVED_GATES,
} from '../../src/catalog/kubernetes-arguments.ts';
import { gateVerdict, knownGates } from '../../src/catalog/kubernetes-gates.ts';
import { KNOWN_ARGUMENTS } from '../../src/catalog/kubernetes-known-arguments.ts';
import { real } from '../support/real.ts';
import { kubernetesPrograms } from '../talos/cluster/kubernetes.ts';
import { KUBERNETES_VERSIONS } from '../talos/cluster/versions.ts';

const PROGRAMS = [
  ['kubelet', 'kubelet'],
  ['apiServer', 'kube-apiserver'],
  ['controllerManager', 'kube-controller-manager'],
  ['scheduler', 'kube-scheduler'],
] as const;
const BUILD_MS = 3_600_000;

describe.skipIf(real('kube-apiserver') === undefined).each(Object.values(KUBERNETES_VERSIONS))(
  'Kubernetes %s',
  (version) => {
    let folder = '';
    beforeAll(async () => void (folder = await kubernetesPrograms(version)), BUILD_MS);
    const run = (program: string, ...args: string[]): string =>
      spawnSync(join(folder, program), args, { encoding: 'utf8', timeout: 30_000 }).output.join('');

    test.each(PROGRAMS)(
      'an argument of the %s is called unknown or removed exactly if the program refuses it',
      (component, program) => {
        const documented: string[] = run(program, '--help').match(/(?<=^ {2}(?:-\w, | {4})--)[a-z0-9-]+/gm) ?? [];
        const listed = [...KNOWN_ARGUMENTS[component], ...Object.values(REMOVED_ARGUMENTS[component]).flat()];
        const names = [...new Set([...documented, ...listed, 'never-an-argument'])].filter(
          (name) => !['help', 'version'].includes(name),
        );

        // The last flag keeps the program from starting.
        const isRefused = (name: string) =>
          !documented.includes(name) &&
          run(program, `--${name}=1`, '--no-such-flag').includes(`unknown flag: --${name}`);
        const isReported = (name: string) =>
          /know it|no such/.test(argumentProblem(component, name, `v${version}`)?.why ?? '');

        expect(documented.length).toBeGreaterThan(40);
        expect(names.filter(isReported)).toEqual(names.filter(isRefused));
      },
    );

    test('no feature gate that the programs know is called removed', () => {
      const documented = PROGRAMS.flatMap(([, program]) => run(program, '--help').match(/\w+(?==true\|false)/g) ?? []);
      const isRemoved = (gate: string) => gateRemovedIn(gate, `v${version}`) !== undefined;
      const removed = Object.values(REMOVED_GATES)
        .flatMap((names) => names.split(' '))
        .filter(isRemoved);

      expect(documented.length).toBeGreaterThan(100);
      expect(documented.filter(isRemoved)).toEqual([]);
      expect(removed.filter(isKnown)).toEqual([]);
    });

    test('a feature gate is called known exactly if the programs know it', () => {
      const documented = PROGRAMS.flatMap(([, one]) => run(one, '--help').match(/\b[A-Z]\w+(?==true\|false)/g) ?? []);
      // Only the controller manager has this one.
      const known = knownGates(`v${version}`).filter((gate) => !gate.startsWith('ControllerManagerRelease'));
      const later = knownGates('v1.99.0').filter((gate) => gateVerdict(gate, `v${version}`) === 'unknown');
      const all = `--feature-gates=${known.map((gate) => `${gate}=true`).join()}`;

      expect(documented.filter((gate) => gateVerdict(gate, `v${version}`) === 'unknown')).toEqual([]);
      expect(later.filter(isKnown)).toEqual([]);
      if (gateVerdict('Never', `v${version}`) === 'unknown')
        expect(run('kubelet', all, '--config=/no/such/file')).not.toContain('unrecognized feature gate');
    }, 120_000);

    test('the feature gates that the next minor removes are still known', () => {
      const next = REMOVED_GATES[`1.${Number(version.split('.')[1]) + 1}`]?.split(' ') ?? [];

      expect(['AllBeta', ...next].filter((gate) => !isKnown(gate))).toEqual([]);
    });

    /** The missing file keeps the kubelet from starting. */
    function isKnown(gate: string): boolean {
      return !run('kubelet', `--feature-gates=${gate}=true`, '--config=/no/such/file').includes(
        `unrecognized feature gate: ${gate}`,
      );
    }
  },
);
