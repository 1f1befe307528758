/** Evaluates a LabelSelector. */
import type { LabelSelector } from './kinds/fields.ts';

interface Labelled {
  readonly metadata: { readonly labels?: Readonly<Record<string, string>> };
}

/** An empty or absent selector selects everything. */
export function selects(selector: Partial<LabelSelector>, { metadata: { labels = {} } }: Labelled): boolean {
  const { matchLabels = {}, matchExpressions = [] } = selector ?? {};

  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const value = labels[key];
      const isMet = value !== undefined && (!operator.endsWith('In') || values.includes(value));

      return isMet !== operator.includes('Not');
    })
  );
}

/** `app=web,tier=front` */
export function selectorText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map((label) => label.join('='))
    .join(',');
}
