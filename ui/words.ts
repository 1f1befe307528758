/** Formats numbers and times for display. */
import { now } from './api.ts';

export { renderDuration as duration } from '../src/base/duration.ts';

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

export function size(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const value = bytes / 1024 ** power;
  return `${Number(value.toFixed(value < 10 ? 1 : 0))} ${UNITS[power]}`;
}

export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

/** `3 min ago`, `in 9 years` */
export function relative(time: number): string {
  const seconds = Math.abs(now() - time) / 1000;
  if (seconds < 10) return 'just now';
  return time < now() ? `${span(seconds)} ago` : `in ${span(seconds)}`;
}

/** `3 min`, `9 days` */
export function span(seconds: number): string {
  const days = Math.floor(seconds / 86_400);
  if (seconds < 60) return `${Math.floor(seconds)} s`;
  if (seconds < 3_600) return `${Math.floor(seconds / 60)} min`;
  if (days < 2) return `${Math.floor(seconds / 3_600)} h`;
  return days < 730 ? counted(days, 'day') : counted(Math.floor(days / 365), 'year');
}

/** `2026-03-04 05:06:07`, in the browser's time zone. */
export function dateTime(time: number): string {
  return new Date(time).toLocaleString('sv');
}

export function percent(part: number, whole: number): string {
  return `${whole <= 0 ? 0 : Math.max(0, Math.min(100, (part / whole) * 100))}%`;
}
