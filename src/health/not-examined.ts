/** Says what a diagnosis does not cover. */
import { nodesInProse } from '../base/node-names.ts';
import type { Evidence } from './evidence.ts';
import { namesOf } from './search.ts';
import { ONLY_WITH_FILE, SOURCE_TITLES } from './sources.ts';

export function notExamined({ sources, accessFlags, nodes }: Evidence): readonly string[] {
  const withoutSmart = namesOf(nodes.filter(({ vitals }) => vitals?.smart?.length === 0));
  const smart = `SMART disk status on ${nodesInProse(withoutSmart)} (requires Talos 1.15 and a DiskSMARTConfig)`;

  return [
    ...(accessFlags === undefined ? [] : [ONLY_WITH_FILE]),
    ...Object.entries(SOURCE_TITLES).flatMap(([source, title]) => (sources.some((one) => one === source) ? [] : title)),
    ...(withoutSmart.length === 0 ? [] : [smart]),
    'whether your applications work',
  ];
}
