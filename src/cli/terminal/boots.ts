/** Formats the progress of network boots. */
import { BOOT_TEXTS, nameOfMachine } from '../../app/views/boots.ts';
import { stuckMachine, type Timelines } from '../../netboot/boot/timeline.ts';
import { renderTable } from './table.ts';

/** Returns undefined if no machine has booted. */
export function renderBoots(timelines: Timelines, now: number): string | undefined {
  const rows = [...timelines.values()].map((timeline) => {
    const [first] = timeline.steps;
    const last = timeline.steps.at(-1);
    if (first === undefined || last === undefined) return [];

    const stuck = stuckMachine(timeline, now);
    return [
      nameOfMachine(timeline),
      clockTime(first.time),
      clockTime(last.time),
      stuck === undefined
        ? BOOT_TEXTS[last.step]
        : `${BOOT_TEXTS[last.step]}, and is stuck there${symptomHint(stuck.symptom)}`,
    ];
  });
  return rows.length === 0 ? undefined : renderTable(['MACHINE', 'STARTED', 'SINCE', 'NETWORK BOOT'], rows);
}

export function symptomHint(symptom: string | undefined): string {
  return symptom === undefined ? '' : ` (\`ichor doctor netboot ${symptom}\` explains why)`;
}

function clockTime(time: number): string {
  return new Date(time).toLocaleTimeString('en-GB');
}
