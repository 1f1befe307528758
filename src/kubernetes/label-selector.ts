/** Evaluates a LabelSelector. */
import { fieldsOf, listField } from '../base/record.ts';
import { map, objects, text } from './objects.ts';

interface Labelled {
  readonly metadata: { readonly labels?: Readonly<Record<string, string>> };
}

/** An empty or absent selector selects everything. */
export function selects(selector: unknown, { metadata: { labels = {} } }: Labelled): boolean {
  const fields = fieldsOf(selector);
  return (
    Object.entries(map(fields, 'matchLabels')).every(([key, value]) => labels[key] === value) &&
    objects(fields['matchExpressions']).every((term) => {
      const value = labels[text(term, 'key') ?? ''];
      const operator = text(term, 'operator') ?? '';
      const isMet = value !== undefined && (!operator.endsWith('In') || listField(term, 'values').includes(value));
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
