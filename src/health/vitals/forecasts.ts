/** Follows the usage of volumes from poll to poll, and forecasts when they will be full. */
import { REMEMBERED_MS, type History } from './history.ts';
import {
  forecastFullAt,
  SAMPLES_KEPT_MS,
  usageKey,
  usedBytes,
  type UsageSample,
  type VolumeUsage,
} from './volume-usage.ts';

interface Trend {
  readonly samples: readonly UsageSample[];
  /** The highest usage of the last day. */
  readonly peak: UsageSample;
}

/** A forecast stands for this long after the growth has paused, unless the volume shrinks. */
const STANDS_MS = 3_600_000;

export class Forecaster {
  #trends: ReadonlyMap<string, Trend> = new Map();

  /** A volume that is not among `volumes`, as on a node that is down, keeps its forecast until that expires. */
  next(before: History['forecasts'], volumes: readonly VolumeUsage[], now: number): History['forecasts'] {
    const forecasts = new Map(Object.entries(before).filter(([, { at }]) => now - at < STANDS_MS));
    const trends = new Map([...this.#trends].filter(([, { peak }]) => now - peak.at < REMEMBERED_MS));

    for (const volume of volumes) {
      const key = usageKey(volume);
      const sample = { at: now, usedBytes: usedBytes(volume) };
      const trend = withSample(this.#trends.get(key), sample, trends.get(key)?.peak);
      trends.set(key, trend);

      // A database that compacts itself grows steadily too, but only up to where it has been before.
      const fullAt = trend.peak === sample ? forecastFullAt(trend.samples, volume) : undefined;
      const standing = forecasts.get(key);
      const hasShrunk = standing !== undefined && sample.usedBytes < standing.usedBytes - volume.sizeBytes / 100;
      if (fullAt !== undefined) forecasts.set(key, { ...sample, fullAt });
      else if (hasShrunk) forecasts.delete(key);
    }

    this.#trends = trends;

    return Object.fromEntries(forecasts);
  }
}

function withSample(before: Trend | undefined, sample: UsageSample, peak: UsageSample | undefined): Trend {
  const kept = before?.samples.filter(({ at }) => sample.at - at < SAMPLES_KEPT_MS) ?? [];

  return { samples: [...kept, sample], peak: peak !== undefined && peak.usedBytes > sample.usedBytes ? peak : sample };
}
