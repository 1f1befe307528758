/**
 * Schemas for `--output json`, from which `schema/output.schema.json` is generated. Unknown keys are allowed, since any version may add keys.
 * Existing keys are stable.
 */
import * as z from 'zod';
import { ERROR_CODES } from '../base/errors.ts';
import { condition, configServerEvent, netbootEvent, runEvent, simulatorLine } from './event-schemas.ts';
import { OPERATION_COMMANDS } from './commands.ts';

const text = z.string();
const texts = z.array(text);
const flag = z.boolean();
const count = z.number();
const place = z.looseObject({ file: text, line: z.int().min(1), column: z.int().min(1) });
const finding = z.looseObject({
  severity: z.enum(['error', 'warning', 'notice']),
  rule: text,
  message: text,
  hint: text.optional(),
  where: place.optional(),
  frame: text.optional(),
  accepted: text.optional(),
  node: text.optional(),
});
const findings = z.array(finding);
/** Machine config findings, which may have no rule id. */
const configFindings = z.array(z.looseObject({ severity: z.enum(['error', 'warning', 'notice']), message: text }));
const nodes = z.array(z.looseObject({ node: text }));
const step = z.looseObject({
  v: z.literal(1),
  id: text,
  kind: text,
  node: text.optional(),
  impact: text,
  preconditions: texts,
  waitsFor: texts,
  waitingFor: text,
  estimateMs: count,
});
const consent = z.looseObject({
  action: text,
  subject: text,
  loss: text,
  need: z.enum(['required', 'optional', 'override']),
  node: text.optional(),
  givenAs: text.optional(),
});
const plan = z.looseObject({
  v: z.literal(1),
  cluster: text,
  specDigest: text,
  createdAt: count,
  steps: z.array(step),
  differences: z.array(z.looseObject({})),
  findings,
  consents: z.array(consent).optional(),
  estimateMs: count,
});
const observation = z.looseObject({ v: z.literal(1), at: count, nodes });
const fault = z.looseObject({ rule: text, nodes: texts, message: text });
const cause = fault.extend({
  severity: z.enum(['error', 'warning']),
  summary: text.optional(),
  fails: z.enum(['status', 'run']).optional(),
  why: text,
  evidence: texts,
  differences: texts.optional(),
  remedy: text,
  commands: z
    .array(z.looseObject({ role: z.enum(['cure', 'conditional', 'inspect']), argv: texts, confirm: texts.optional() }))
    .optional(),
  consequences: z.array(fault),
});
const status = z.looseObject({
  observation,
  conditions: z.array(condition),
  causes: z.array(cause).optional(),
  unread: texts.optional(),
  notChecked: texts.optional(),
  applications: z.array(z.looseObject({ name: text, url: text.optional(), unready: text.optional() })).optional(),
  backups: z
    .looseObject({
      etcd: z.union([z.number(), z.enum(['none', 'unread'])]),
      claims: z.number().optional(),
      savedClaims: z.number().optional(),
      isWarning: flag,
      daily: z.enum(['taken', 'ci', 'pod', 'no-key', 'no-file']).optional(),
    })
    .optional(),
  unreadyWorkloads: z
    .array(z.looseObject({ kind: text, name: text, ready: z.number(), desired: z.number(), why: text.optional() }))
    .optional(),
});
const image = { node: text, schematicId: text, talos: text, platform: text, arch: text, secureboot: flag };
const imported = z.looseObject({
  spec: text.optional(),
  file: text.optional(),
  notes: z.array(z.looseObject({ kind: text, place: text, what: text, reason: text })),
  differences: z.array(z.looseObject({ node: text, document: text, path: text, reason: text })),
  findings,
  chainFindings: findings.optional(),
  notCompared: text.optional(),
});
const madeConfig = z.looseObject({
  content: text.optional(),
  file: text.optional(),
  context: text.optional(),
  change: text.optional(),
});
const volumeBackup = z.looseObject({
  id: z.string(),
  claim: z.string(),
  history: z.string(),
  takenAt: z.number(),
  node: z.string(),
  occasion: z.enum(['scheduled', 'before-wipe', 'before-restore']),
  isIncomplete: z.boolean().optional(),
  sizeBytes: z.number(),
});
const listedBackup = z.looseObject({
  name: text,
  location: text,
  source: text,
  takenAt: count,
  sizeBytes: count,
  isMissingKey: flag.optional(),
});
const backupSummary = z.looseObject({ location: text, takenAt: count.optional(), revision: count, files: texts });
const rehearsal = z.looseObject({ servedBy: text.optional(), objects: z.record(text, count), notChecked: texts });
/** Events are printed one per line while the command runs. */
const event = runEvent(plan);

const silentNodes = z.array(z.looseObject({ node: text, why: text }));
const etcdAlarms = z.array(z.looseObject({ alarm: text, member: text, node: text.optional() }));
/** A plan with --dry-run, otherwise events. */
const operationOutput = z.union([z.looseObject({ plan }), event]);

/** Fleet output, which wraps each cluster's own output. */
const fleet = z.looseObject({
  clusters: z.array(z.looseObject({ name: text, file: text, exit: count, output: z.looseObject({}) })),
});

/** Schemas keyed by command name. Commands in `STREAMS` print one value per line. */
export const OUTPUTS = {
  init: z.looseObject({
    file: text.optional(),
    content: text.optional(),
    secrets: text.optional(),
    nodes: z.array(text).optional(),
    repository: z
      .looseObject({
        url: text,
        files: z.array(text),
        deployKey: text.optional(),
        hostKeys: z.array(text).optional(),
        missingRule: z.looseObject({ file: text, rule: text }).optional(),
        commands: z.array(text),
        warnings: z.array(text).optional(),
      })
      .optional(),
  }),
  check: z.looseObject({ file: text, ok: flag, findings, nodes: z.array(z.looseObject({})).optional() }).or(fleet),
  add: z.looseObject({ waiting: z.array(z.looseObject({})).optional(), file: text.optional(), node: text.optional() }),
  discover: z.looseObject({ subnet: text.optional(), machines: z.array(z.looseObject({})) }),
  render: z.looseObject({ nodes: z.array(z.looseObject({ node: text, config: text })) }),
  plan: z
    .looseObject({
      plan,
      images: z.array(z.looseObject({})),
      secrets: z.enum(['throwaway', 'bundle', 'not compared']),
    })
    .or(fleet),
  apply: z.union([...operationOutput.options, z.looseObject({ cluster: text, file: text }), fleet]),
  status: status.or(fleet),
  logs: z.union([
    z.looseObject({
      node: text,
      services: texts,
      containers: z.array(z.looseObject({ id: text, name: text, pod: text })),
    }),
    z.looseObject({ node: text, log: text, line: text }),
  ]),
  dmesg: z.looseObject({ node: text, line: text }),
  'power status': z.looseObject({
    nodes: z.array(
      z.looseObject({
        node: text,
        state: z.enum(['on', 'off', 'unknown']),
        methods: z.array(z.looseObject({ method: text, can: texts, boots: texts })),
        console: text.optional(),
      }),
    ),
  }),
  services: z.looseObject({
    node: text,
    services: z.array(z.looseObject({ id: text, state: text, health: text })),
    problems: z.array(z.looseObject({ kind: text, message: text, hint: text })).optional(),
  }),
  events: z.looseObject({ node: text, id: text, at: count.optional(), kind: text }),
  outdated: z.looseObject({
    components: z.array(
      z.looseObject({
        name: text,
        nodes: z.array(text).optional(),
        running: z.array(text),
        file: text.optional(),
        patch: text.optional(),
        compatible: text.optional(),
        latest: text.optional(),
        heldBack: z.looseObject({ version: text, why: text }).optional(),
        isNewMajor: z.boolean().optional(),
        notTested: z.array(text).optional(),
        isOutdated: z.boolean(),
        notWritable: text.optional(),
        knowledge: z.looseObject({
          from: z.enum(['live', 'cache', 'built-in']),
          asOf: text,
          source: text.optional(),
          failure: text.optional(),
        }),
      }),
    ),
    written: z.array(z.looseObject({ name: text, version: text, file: text, sharedWith: z.array(text).optional() })),
    unread: text.optional(),
    upgrades: z.array(
      z.looseObject({
        name: text,
        kind: z.enum(['patch', 'minor']),
        version: text,
        state: z.enum(['ready', 'blocked', 'unknown']),
        blockers: z.array(finding),
        warnings: z.array(finding),
        outage: z.array(text),
        estimateMs: count.optional(),
        whyUnknown: text.optional(),
      }),
    ),
    notExamined: z.array(text),
  }),
  certificates: z.looseObject({
    certificates: z.array(
      z.looseObject({ name: text, source: text, place: text, expiresAt: text.optional(), state: text, fix: text }),
    ),
    silent: silentNodes,
  }),
  'etcd status': z.looseObject({
    members: z.array(
      z.looseObject({
        node: text,
        id: text,
        role: text,
        sizeBytes: count,
        usedBytes: count,
        quotaBytes: count,
        lag: count,
      }),
    ),
    silent: silentNodes,
    alarms: etcdAlarms,
    advice: texts,
  }),
  'etcd alarms': z.union([z.looseObject({ alarms: etcdAlarms }), operationOutput]),
  ...Object.fromEntries(OPERATION_COMMANDS.map((name) => [name, operationOutput])),
  recover: z.union([z.looseObject({ plan, source: text }), event]),
  restore: z.union([z.looseObject({ plan, source: text }), z.looseObject({ backup: backupSummary, rehearsal }), event]),
  'backup create': z.union([
    z.looseObject({ location: text, sizeBytes: count, recipients: texts, manifest: z.looseObject({}) }),
    event,
  ]),
  'backup list': z.looseObject({
    backups: z.array(listedBackup),
    volumes: z.array(volumeBackup).optional(),
  }),
  'backup verify': backupSummary,
  'backup prune': z.looseObject({ backups: z.array(listedBackup.extend({ keptAs: texts })), isDryRun: flag }),
  rehearse: z.union([event, z.looseObject({ kind: z.literal('status'), observation, conditions: z.array(condition) })]),
  sim: simulatorLine,
  kubeconfig: madeConfig,
  talosconfig: madeConfig,
  explain: z.looseObject({
    term: text.optional(),
    answers: z.array(z.looseObject({})).optional(),
    node: text.optional(),
  }),
  'drill vip': z.union([
    z.looseObject({ drill: z.looseObject({ address: text, from: text, to: text, silentMs: count }) }),
    z.looseObject({ plan }),
  ]),
  'doctor cluster': z.union([
    z.looseObject({
      cluster: text,
      causes: z.array(cause),
      notExamined: texts.optional(),
      unread: texts,
    }),
    z.looseObject({ rules: z.array(z.looseObject({ rule: text, title: text, why: text, remedy: text })) }),
  ]),
  'doctor netboot': z.union([
    z.looseObject({ address: text, checks: z.array(z.looseObject({ state: text, message: text })) }),
    z.looseObject({ symptoms: z.array(z.looseObject({ id: text, title: text })) }),
  ]),
  diff: z.looseObject({ only: z.record(text, texts), differences: nodes }),
  'config validate': z.looseObject({ file: text, ok: flag, findings: configFindings }),
  'config migrate': z.looseObject({
    file: text,
    text,
    changes: z.array(z.looseObject({})),
    notices: z.array(z.looseObject({ message: text })),
    controlPlanes: z.looseObject({ file: text, text }).optional(),
  }),
  'secrets generate': z.looseObject({ file: text, isEncrypted: flag }),
  'secrets import': z.looseObject({ file: text, isEncrypted: flag }),
  'secrets check': z.looseObject({
    ok: flag,
    findings,
    searched: z
      .looseObject({
        files: z.looseObject({ read: z.number(), skipped: z.number() }).optional(),
        accepted: texts.optional(),
        encrypted: z.number(),
        history: z.looseObject({ versions: z.number(), secrets: z.number(), sources: texts }).optional(),
        unread: texts,
      })
      .optional(),
  }),
  'image list': z.looseObject({
    nodes: z.array(z.looseObject({ ...image, extensions: texts, kernelArgs: texts, installer: text })),
  }),
  'image explain': z.looseObject({
    nodes: z.array(z.looseObject({ node: text, schematicId: text, imager: text.optional() })),
  }),
  'image urls': z.looseObject({ nodes: z.array(z.looseObject({ ...image, urls: z.record(text, text) })) }),
  'image schematic': z.looseObject({
    schematics: z.array(z.looseObject({ id: text, nodes: texts, schematic: text.optional() })),
  }),
  'image id': z.looseObject({ id: text, idOlder: text.optional(), canonical: text }),
  'image diff': z.looseObject({ nodes }),
  'image download': z.looseObject({ node: text }),
  'image usb': z.looseObject({ node: text.optional(), devices: z.array(z.looseObject({})).optional() }),
  'image bundle create': z.looseObject({ folder: text, sizeBytes: count }),
  'image bundle verify': z.looseObject({ folder: text, ok: flag, problems: z.array(z.unknown()) }),
  'import live': z.looseObject({ node: text, file: text, settings: texts }),
  'import cluster': imported,
  'import talhelper': imported,
  'import topf': imported,
  'import talosctl': imported,
  'import matchbox': imported,
  'import terraform': imported,
  'import nodes': imported,
  'export configs': z.looseObject({ folder: text, files: texts, secrets: text }),
  'export reservations': z.looseObject({
    reservations: z.array(z.looseObject({ name: text, mac: text, address: text })),
    left: texts,
  }),
  'export netboot': z.looseObject({ folder: text, server: text, files: texts, removed: texts, nodes }),
  'export balancer': z.looseObject({ balancer: text, port: count, backends: z.array(z.unknown()), config: text }),
  'export gitops': z.looseObject({ tool: text, files: z.array(z.looseObject({ path: text, use: text })) }),
  'export feature': z.looseObject({
    feature: text,
    files: z.array(z.looseObject({ path: text, use: text, text })),
  }),
  'serve config': configServerEvent,
  'serve netboot': netbootEvent,
} as const satisfies Readonly<Record<string, z.ZodType>>;

/** Schemas shared by several outputs. The reference describes each once. */
export const SHAPES = {
  Place: place,
  Finding: finding,
  Step: step,
  Consent: consent,
  Plan: plan,
  Observation: observation,
  Condition: condition,
  Event: event,
};

/** The last output of a command that fails, after any other output. */
export const errorOutput = z.looseObject({
  v: z.literal(1),
  error: z.looseObject({
    code: z.enum(Object.keys(ERROR_CODES)),
    exit: z.int(),
    message: text,
    hint: text.optional(),
    where: place.optional(),
    findings: findings.optional(),
  }),
});

const STREAMS: ReadonlySet<string> = new Set([
  'logs',
  'dmesg',
  'events',
  'apply',
  'recover',
  'rehearse',
  'sim',
  'serve config',
  'serve netboot',
]);

/** Generates `schema/output.schema.json`, with one definition per command plus `error`. */
export function outputSchemaText(): string {
  const schemaOf = (schema: z.ZodType): object => {
    const { $schema: _, ...rest } = z.toJSONSchema(schema, { target: 'draft-7', io: 'input', unrepresentable: 'any' });
    return rest;
  };
  const commands = Object.entries(OUTPUTS).map(([name, schema]) => {
    const description = `ichor ${name} --output json${STREAMS.has(name) ? ': one a line' : ''}`;
    const versioned = { required: ['v'], properties: { v: { const: 1 } } };
    return [name, { description, allOf: [versioned, schemaOf(schema)] }] as const;
  });
  const whole = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'What ichor prints with --output json',
    definitions: { error: schemaOf(errorOutput), ...Object.fromEntries(commands) },
  };

  return `${JSON.stringify(whole, null, 2)}\n`;
}
