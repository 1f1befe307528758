/** Recognises the log line of a component that refuses its settings. Unlike other crashes, a restart never fixes these. */

/** Each pattern captures the refused flag and value, if the message includes them. */
const REFUSALS: readonly RegExp[] = [
  /unknown flag: --(?<flag>[\w.-]+)/,
  /invalid argument "(?<value>.*?)" for "(?:-\w, )?--(?<flag>[\w.-]+)" flag/,
  /flag provided but not defined: -+(?<flag>[\w.-]+)/,
  /invalid (?:boolean )?value "(?<value>.*?)" for (?:flag )?-+(?<flag>[\w.-]+)/,
  /unrecognized feature gate: (?<value>\w+)/,
  /(?<flag>(?:en|dis)able-admission-plugins) plugin "(?<value>.*?)" is unknown/,
  /group version (?<value>\S+) that has not been registered/,
  /failed to validate kubelet configuration/,
  /invalid Node Allocatable configuration/,
];

export interface RefusedSetting {
  /** The flag's name, without leading dashes. */
  readonly flag?: string;
  /** The whole value, or one entry of a list. */
  readonly value?: string;
}

/** Undefined for every other crash, such as a lost leader election or a port in use. */
export function parseRefusal(logLine: string): RefusedSetting | undefined {
  // klog escapes the quotes inside `err="…"`.
  const line = logLine.replaceAll('\\"', '"');
  const match = REFUSALS.map((pattern) => pattern.exec(line)).find((found) => found !== null);
  return match && { ...match.groups };
}

/** Whether `extraArgs` contains the refused argument. False if the refusal does not name an argument. */
export function hasRefusedArgument(
  extraArgs: Readonly<Record<string, unknown>>,
  { flag, value }: RefusedSetting,
): boolean {
  if (flag === undefined && value === undefined) return false;
  return Object.entries(extraArgs)
    .flatMap(([name, given]) => (flag === undefined || name === flag ? [given].flat().map(String) : []))
    .some((given) => value === undefined || given === value || given.split(/[,=]/).includes(value));
}
