/** Writes `schema/`: what editors complete and check cluster files with, and what commands print as JSON. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { outputSchemaText } from '../src/cli/output-schemas.ts';
import { clusterJsonSchemaText } from '../src/spec/json-schema.ts';

// npm runs a script at the root of the package.
mkdirSync('schema', { recursive: true });
writeFileSync('schema/cluster.schema.json', clusterJsonSchemaText());
writeFileSync('schema/output.schema.json', outputSchemaText());
