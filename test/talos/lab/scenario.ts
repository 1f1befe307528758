/** What a scenario is, and how a list of them becomes tests. */
import { appendFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { VM } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS, type TalosVersion } from '../cluster/versions.ts';
import type { Blueprint, OpenBackend } from './backend.ts';
import { at, expectHealthy } from './facts.ts';
import { Lab } from './lab.ts';
import { expectNoAlarm } from './false-alarms.ts';

export interface Scenario {
  /** For `npm run test:talos -- NAME`. */
  readonly name: string;
  readonly title: string;
  /**
   * The cluster that it starts on, up and healthy unless it `isBlank`. What is left out may be anything; a new cluster then has one
   * control plane and one worker.
   */
  readonly on: Partial<Blueprint> & { readonly isBlank?: boolean };
  /** It breaks what the simulator does not have: packets, the kernel's tables, the kubelet's own words. */
  readonly isRealOnly?: true;
  /**
   * It breaks something on purpose, so the witness application is checked only at its end. In every other scenario, an alarm of a run or of
   * the doctor is false, and fails the test.
   */
  readonly makesFaults?: true;
  /** It leaves another endpoint, or other addresses or names. Only a scenario of the same kind takes over its cluster. */
  readonly rearranges?: true;
  /** After which it counts as hanging, if that is not 25. */
  readonly minutes?: number;
  /** It must leave a healthy cluster that matches the file: that is checked afterwards. It takes back the settings that it made. */
  run(lab: Lab): Promise<void>;
}

export interface Setting {
  readonly open: OpenBackend;
  readonly talos: TalosVersion;
  /** A scenario takes over the previous one's cluster where that fits. Only for real clusters, which take minutes to create. */
  readonly reusesClusters?: boolean;
  /** Gets a transcript of each scenario, and the consoles of a failed one. */
  readonly logs: string;
}

const USUAL = {
  hasVm: false,
  isVmMember: false,
  vmFirmware: 'uefi',
  hasControllers: false,
  cilium: undefined,
} as const;

/** Ends a scenario that hangs. */
const TIMEOUT_MS = 25 * 60_000;

export function testScenarios(
  scenarios: readonly Scenario[],
  { open, talos, logs, reusesClusters = false }: Setting,
): void {
  let lab: Lab | undefined;
  let isRearranged = false;
  let transcript = '';
  const log = (line: string): void => appendFileSync(transcript, `${new Date().toISOString().slice(11, 19)} ${line}\n`);
  const close = async (): Promise<void> => {
    const closing = lab;
    lab = undefined;
    await closing?.close();
  };
  afterAll(() => close());

  for (const scenario of scenarios) {
    const timeout = scenario.minutes === undefined ? TIMEOUT_MS : scenario.minutes * 60_000;
    test(`${scenario.name}: ${scenario.title}`, { timeout }, async ({ onTestFailed }) => {
      transcript = join(logs, `${scenario.name}.log`);
      mkdirSync(logs, { recursive: true });
      for (const old of [transcript, join(logs, scenario.name)]) rmSync(old, { recursive: true, force: true });
      onTestFailed(async () => {
        lab?.saveConsoles(join(logs, scenario.name));
        // A new virtual machine takes many minutes, so the next scenario tries this one.
        await (scenario.on.hasVm === true ? lab?.killCommands() : close());
      }, TIMEOUT_MS);

      const { isBlank = false, ...wanted } = { ...USUAL, talos, ...scenario.on };
      if (isRearranged && scenario.rearranges !== true) await close();
      isRearranged = scenario.rearranges === true;

      if (lab === undefined || !reusesClusters || isBlank || !fits(lab, wanted)) {
        await close();
        lab = new Lab(
          await open({ controlPlanes: 1, workers: 1, kubernetes: KUBERNETES_VERSIONS.newer, ...wanted }),
          log,
        );
        if (!isBlank) await lab.bringUp();
      }

      const own = lab;
      await own.application.beginScenario({ isBlank, makesFaults: scenario.makesFaults === true });

      await scenario.run(own);
      if (scenario.makesFaults !== true) await expectNoAlarm(own, transcript);

      expect(await own.takeUnplanned(), 'changes that no plan showed').toEqual([]);
      expect.soft(await own.takeScreenFaults(), 'faults of the screens').toEqual([]);
      await expectHealthy(own);
      await own.application.check();

      // Under emulation Talos' health checks time out now and then, and the plan then waits for the node.
      await own.eventually(
        async () => expect((await own.ichor('plan')).text).toContain('Nothing to do'),
        scenario.on.hasVm === true && own.isReal ? 10_000 : 0,
      );
    });
  }
}

function fits({ file, nodes, controlPlanes, hasControllers, vmFirmware }: Lab, wanted: Partial<Blueprint>): boolean {
  const vm = file.nodes[VM.name];
  const cilium = at(file.network, 'cni', 'cilium');
  const present = {
    cilium: cilium === undefined ? undefined : { version: at(cilium, 'version') },
    hasVm: vm !== undefined,
    isVmMember: controlPlanes.length > 1 && controlPlanes.includes(VM.name),
    vmFirmware,
    hasControllers,
    controlPlanes: controlPlanes.filter((node) => node !== VM.name).length,
    workers: nodes.filter((node) => node.startsWith('w-')).length,
    talos: (typeof vm?.['talos'] === 'string' ? vm['talos'] : file.talos).slice(1),
    kubernetes: file.kubernetes.slice(1),
  };

  return Object.entries(wanted).every(([key, value]) => isDeepStrictEqual(Reflect.get(present, key), value));
}
