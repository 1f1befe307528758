/** Where editors find the JSON Schema of the cluster file: the copy inside the published package. */
export const SCHEMA_URL = 'https://unpkg.com/ichor/schema/cluster.schema.json';

/** `ichor init` writes the schema beside the cluster file, so editors need no network and no package. */
export const SCHEMA_FILE = 'cluster.schema.json';

export const SCHEMA_LINE = `# yaml-language-server: $schema=./${SCHEMA_FILE}`;
