/** One meaning of a term, as `ichor explain` prints it. */
export interface Answer {
  readonly kind: string;
  readonly title: string;
  readonly lines: readonly string[];
  readonly source?: string;
}
