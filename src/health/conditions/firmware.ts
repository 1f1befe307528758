/**
 * The kernel found all firmware that it requested; a network card's missing firmware may show only in the kernel log. Missing firmware is
 * reported with the extension that provides it, and is not a failure, since the device may be unused.
 */
import { isContainer } from '../../catalog/platforms.ts';
import { findMissingFirmware, type MissingFirmware } from '../../catalog/firmware.ts';
import { skipped, waiting, type HealthCheck } from '../check.ts';
import { askEach } from '../every-node.ts';
import { combineNodeAnswers, withMore } from '../combined-verdict.ts';
import type { NodeReaders } from '../probes/node-readers.ts';

export function firmware(nodes: NodeReaders): HealthCheck {
  return {
    name: 'firmware',
    title: 'no firmware is missing',
    stage: 'parts',
    async check(input) {
      const machines = input.nodes.filter(({ spec }) => !isContainer(spec));
      if (machines.length === 0) return skipped('containers use the kernel of their host');

      const answers = await askEach(input, machines, async (node) =>
        findMissingFirmware(await nodes.readerOf(node).kernelLog()),
      );
      const missing = answers.flatMap((answer) =>
        answer.kind === 'asked'
          ? answer.value.map((found) => `${answer.node.spec.name}: ${describeMissingFirmware(found)}`)
          : [],
      );
      const verdict = combineNodeAnswers(
        answers.map((answer) => (answer.kind === 'asked' ? { ...answer, value: undefined } : answer)),
      );
      const [first] = missing;
      if (first === undefined || verdict.state === 'failed') return verdict;

      return waiting(withMore(first, missing.length), missing);
    },
  };
}

function describeMissingFirmware({ device = 'the kernel', file, extension }: MissingFirmware): string {
  const owner =
    extension === undefined ? 'no known official extension provides it' : `the extension ${extension} provides it`;
  return `${device} asked for ${file}: ${owner}`;
}
