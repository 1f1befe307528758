/** Rules of the documents that divide a machine's CPUs and memory (Talos' `config/types/runtime` and `hardware`, 1.15). */
import { celProblem } from '../../cel/check.ts';
import { quote } from '../checks.ts';
import { at, integer, isSet, isTrue, isZero, items, text, type Field } from '../field.ts';
import { all, refuseRepeats, type DocumentRules, type RuleContext } from '../rule.ts';
import { requireName } from './links.ts';
import { signedBytes, sizeText } from './volumes.ts';

export const hostResourceRules: DocumentRules = {
  CPUPartitionConfig: all(cpuRoots, cpuSlices),
  CPUScalingConfig: all(requireName, cpuSelector, cpuScaling),
  WorkloadResourceConfig: all(reservedMemory, memoryLimits),
};

const MAX_CPU = 999;

/** Parses a list such as `0-3,8`. Undefined if it is empty or malformed, or has an id above `max`. */
export function parseIdList(list: string, max = MAX_CPU): ReadonlySet<number> | undefined {
  const ids = new Set<number>();

  for (const range of list.split(',')) {
    const [, first, last = first] = /^(\+?\d+)(?:-(\+?\d+))?$/.exec(range) ?? [];
    if (first === undefined || Number(first) > Number(last) || Number(last) > max) return undefined;
    for (let id = Number(first); id <= Number(last); id += 1) ids.add(id);
  }

  return ids;
}

export function idList(field: Field, context: RuleContext, max = MAX_CPU): void {
  if (parseIdList(text(field), max) === undefined)
    context.error(field, `a list of numbers up to ${max} is required, such as 0-3,8`);
}

/** The CPUs of a root or a slice. */
export function cpusOf(owner: Field): ReadonlySet<number> {
  return parseIdList(text(at(owner, 'cpus'))) ?? new Set();
}

/** Checks the name of a virtual machine, or of something that belongs to one. */
export function machineName(name: Field, context: RuleContext): void {
  if (!/^[A-Za-z0-9-]{1,63}$/.test(text(name)))
    context.error(name, 'a name of 1 to 63 letters, digits and hyphens is required');
}

export function sliceName(name: Field, context: RuleContext): void {
  machineName(name, context);
  if (['shared', 'cgroup'].includes(text(name))) context.error(name, `the name ${quote(text(name))} is reserved`);
}

const HOST_ROOTS = ['init', 'system', 'podruntime', 'kubepods', 'taloscontainers'];

function cpuRoots(document: Field, context: RuleContext): void {
  const roots = [...HOST_ROOTS, 'virtualMachines'].map((root) => at(document, root)).filter(isSet);
  if (roots.length === 0) context.error(document, `one of ${HOST_ROOTS.join(', ')} or virtualMachines is required`);
  for (const root of roots) idList(at(root, 'cpus'), context);
}

function cpuSlices(document: Field, context: RuleContext): void {
  const machines = at(document, 'virtualMachines');
  const slices = items(at(machines, 'slices'));

  for (const [index, slice] of slices.entries()) {
    const field = at(slice, 'cpus');
    const cpus = cpusOf(slice);
    sliceName(at(slice, 'name'), context);
    idList(field, context);
    if (!cpus.isSubsetOf(cpusOf(machines))) context.error(field, 'the CPUs must be among virtualMachines.cpus');
    if (slices.slice(0, index).some((other) => !cpus.isDisjointFrom(cpusOf(other))))
      context.error(field, 'the CPUs overlap those of another slice');

    const sharing = HOST_ROOTS.filter(
      (root) => !isSet(at(document, root)) || !cpus.isDisjointFrom(cpusOf(at(document, root))),
    );
    if (isTrue(at(slice, 'exclusive')) && sharing.length > 0)
      context.error(field, `an exclusive slice needs ${sharing.join(', ')} to be limited to other CPUs`);
  }

  refuseRepeats(
    slices.map((slice) => at(slice, 'name')),
    context,
  );
}

function cpuSelector(document: Field, context: RuleContext): void {
  const match = at(document, 'selector', 'match');
  if (text(match) === '') {
    context.error(match, 'selector.match is required');
    return;
  }

  const problem = celProblem(text(match), 'cpu', context.minor);
  if (problem !== undefined) context.error(match, `the selector is not valid: ${problem}`);
}

function cpuScaling(document: Field, context: RuleContext): void {
  const words = [at(document, 'governor'), at(document, 'energyPerformancePreference')];
  for (const word of words) {
    if (/[/\n ]/.test(text(word))) context.error(word, `${quote(text(word))} must be a single word`);
  }

  const least = at(document, 'minFrequencyKhz');
  const most = at(document, 'maxFrequencyKhz');
  if (integer(most) !== 0 && integer(least) > integer(most))
    context.error(least, 'minFrequencyKhz is greater than maxFrequencyKhz');
  if ([...words, least, most].every(isZero))
    context.warning(document, 'the document sets nothing, so it has no effect');
}

function reservedMemory(document: Field, context: RuleContext): void {
  const memory = at(document, 'reserved', 'memory');
  if (!isZero(memory) && signedBytes(memory) <= 0n) context.error(memory, 'reserved.memory must be above 0');
}

const PAGE_BYTES = 4096n;

function memoryLimits(document: Field, context: RuleContext): void {
  const roots = ['kubepods', 'taloscontainers', 'virtualMachines'].map((root) => at(document, root)).filter(isSet);
  let total = 0;

  for (const limit of roots.map((root) => at(root, 'memory', 'limit'))) {
    const written = sizeText(limit);
    const bytes = signedBytes(limit);
    const percent = /^[^-.]*%$/.test(written) ? Math.floor(Number.parseFloat(written)) : 0;
    total += percent;
    if (percent === 0 && (bytes < PAGE_BYTES || bytes >= 2n ** 63n - PAGE_BYTES))
      context.error(limit, 'memory.limit must be a size of at least 4KiB, or a whole percentage above 0');
  }

  if (total > 100) context.error(document, `the memory limits add up to ${total}%`);
}
