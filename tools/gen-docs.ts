/** `npm run gen:docs`: writes the pages that list what the code lists. */
import './gen-schema.ts';
import { writeFileSync } from 'node:fs';
import { RECORDS } from '../src/kubernetes/records.ts';

const rows = Object.values(RECORDS).map(
  ({ name, on, version, holds, removed }) =>
    `| \`${name}${name.endsWith('-') ? 'NAME' : ''}\` | ${on} | ${version} | ${holds} | ${removed} |`,
);

writeFileSync(
  new URL('../docs/records.md', import.meta.url),
  `# Records in the cluster

Ichor keeps what a later run must know in the cluster, so that any computer can continue a run. Objects are in \`kube-system\`; names with \`ichor.dev/\` are
annotations or labels. A ConfigMap states its format in the annotation \`ichor.dev/format\`, and has format 1 without it. Ichor refuses a record of a
newer format.

| record | on | format | holds | removed |
|---|---|---|---|---|
${rows.join('\n')}
`,
);
