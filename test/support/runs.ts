/** How many random cases a property tries: many in CI, and few where a person waits for them. */
export function inCi(many: number, few: number): number {
  return process.env['CI'] === 'true' ? many : few;
}

/** A generated table: all of it, or in plain `npm test` every fifth row. */
export function sampled<Row>(rows: readonly Row[]): readonly Row[] {
  return process.env['ICHOR_SAMPLE'] === '1' ? rows.filter((_, index) => index % 5 === 0) : rows;
}
