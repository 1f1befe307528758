/** Shows a step that tests changes what the other steps of its round have changed. */
import { BOTH_OF_NODE, settingDifferences } from '../../../observe/machine-config/diff.ts';
import type { RoundView } from '../step/step-context.ts';
import type { Step } from '../step/step.ts';
import { revertMethodOf } from '../step/revert-method.ts';
import { breakError } from './break-watch.ts';
import type { ChangeLog } from './change-log.ts';
import type { Engine } from './engine.ts';
import { traitsOf } from '../step/step-kind.ts';

/** `open` are the steps without an outcome. Those watch their nodes themselves. */
export function viewOfRound(engine: Engine, log: ChangeLog, open: ReadonlySet<Step>): RoundView {
  const nodesOf = (steps: readonly Step[]): readonly string[] => [...new Set(steps.flatMap(({ node }) => node ?? []))];
  const ended = log.newestOfNodes.filter(({ step }) => !open.has(step));
  const sent = log.changes.map(({ step }) => step);
  const hasUpdatedCni = sent.map(traitsOf).some(({ cni, addon }) => cni === 'install' && addon?.isUpdate === true);

  return {
    changed: hasUpdatedCni ? engine.cluster.nodes.map(({ name }) => name) : nodesOf(sent),
    toChange: nodesOf([...open].filter((step) => ['config', 'version'].includes(revertMethodOf(step).kind))),
    sentSettings: () =>
      log.changes.flatMap(({ former, left }) =>
        former && left ? settingDifferences(former, left, [], BOTH_OF_NODE) : [],
      ),
    isStarting: () => ended.some(({ watch }) => watch.isStarting),
    async findBreak(signal) {
      await Promise.all(
        ended.map(async (change) => void (change.broke ??= await change.watch.follow(undefined, signal))),
      );

      const { step, broke } = ended.find((change) => change.broke !== undefined) ?? {};
      return step && broke && breakError(engine, step, broke, signal);
    },
  };
}
