/** An entry of the catalogue for one kernel argument. */

export interface KernelArgument {
  /** The argument's name without its value, such as `talos.config`. */
  readonly key: string;
  readonly meaning: string;
  /** The behaviour if the argument is absent. */
  readonly default?: string;
  readonly since?: string;
  readonly until?: string;
  /** True if machined refuses to boot when the argument is missing or changed. */
  readonly isEnforced?: boolean;
  readonly note?: string;
  readonly source: string;
}
