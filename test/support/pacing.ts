/**
 * How often the steps of simulated runs poll. Most polls find no change, and most tests ask what a run decides, not when. So steps poll seldom,
 * except in the fault schedules and in tests that ask for the pacing of real runs.
 */
let isReal = false;

export function minPauseMs(quietMs: number): number {
  return isReal ? 0 : Math.min(Math.max(5_000, quietMs / 2), 30_000);
}

/** Returns the function that ends it, so it fits `beforeAll(useRealPacing)` and `onTestFinished(useRealPacing())`. */
export function useRealPacing(): () => void {
  const before = isReal;
  isReal = true;
  return () => void (isReal = before);
}
