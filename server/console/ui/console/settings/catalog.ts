// All settings of an app. Their types make the compiler refuse a field of the schema that is missing.
import type { DeployAppInput, RuntimeInput } from '../operations';
import * as rows from './rows';
import { choice, command, content, flag, labels, limit, lines, list, number, type Setting, text } from './setting';

// The form derives these fields from others.
type Derived = 'project' | 'publish' | 'removeEnv' | 'removeHosts' | 'reset' | 'replace' | 'runtime';
type OnlyInFiles = 'volumeBackups';
type OfRequest = 'requiredEnv' | 'requestId' | 'acknowledge' | 'ifVersion';

const ofImage = 'From the image';
const each = (form: string): Partial<Setting> => ({ hint: `One ${form} per line.` });

const appSettings: Record<Exclude<keyof DeployAppInput, Derived | OnlyInFiles | OfRequest> | 'variables', Setting> = {
  name: text('Name', 'web, or shop/web', { hint: 'PROJECT/NAME puts it into a project.' }),
  image: text('Image', 'nginx:1.27', { hint: 'From a registry, or one of the cluster.' }),
  replicas: number('Replicas', '1'),
  command: command('Command', ofImage, { none: 'No arguments' }),
  entrypoint: command('Entrypoint', ofImage, { none: 'No entrypoint' }),
  user: text('User', ofImage),
  dir: text('Working directory', ofImage),
  deployUrl: text('URL of the files', 'None'),
  sha256: text('SHA-256 of the files', 'From the first download'),

  variables: list('Environment variables', rows.variable, {
    identity: 'name',
    add: 'Add a variable',
    hint: 'Stored values are never shown. Type a value to replace one.',
  }),
  env: content('Paste variables', 'NAME=VALUE', {
    hint: 'One NAME=VALUE per line, as in an environment file. Other variables stay as they are.',
  }),

  port: limit('Port', ofImage, { hint: 'Where the program listens, or none.' }),
  hosts: list('Domains', rows.host, {
    identity: 'host',
    add: 'Add a domain',
    initial: { pinned: 'true' },
    hint: 'Names under which the app is served by HTTPS. Certificates are automatic.',
  }),
  registerWhenStable: list('Discovery entries', rows.entry, {
    add: 'Add an entry',
    none: 'No entries',
    hint: 'By default, an app with a port has one entry in the discovery feed.',
  }),
  requireReachable: flag('Withdraw entries of an unreachable port'),

  volumes: list('Volumes', rows.volume, {
    identity: 'path',
    add: 'Add a volume',
    hint: 'Data that outlasts the replicas. Paths that the image declares get a volume by default.',
  }),
  temporaryVolumes: lines('Image paths without a volume', 'Default', { ...each('path'), none: 'Give each a volume' }),

  type: choice(
    'Size',
    {
      '': 'Default',
      NANO: 'Nano: 0.25 cores, 128 MiB',
      MICRO: 'Micro: 0.5 cores, 256 MiB',
      SMALL: 'Small: 1 core, 512 MiB',
      MEDIUM: 'Medium: 2 cores, 1 GiB',
      LARGE: 'Large: 4 cores, 2 GiB',
    },
    { hint: 'Applies where the limits below are empty.' },
  ),
  cpuLimit: limit('CPU in percent of a core', 'From the size', { hint: 'A limit, or none.' }),
  memLimitMb: limit('Memory in MiB', 'From the size', { hint: 'A limit, or none.' }),
  diskLimitMb: number('Disk in MiB', 'No limit'),
  cpuReservation: number('Reserved CPU in percent', 'A given limit, or 5'),
  memReservationMb: number('Reserved memory in MiB', 'A given limit, or 64'),
  nodeId: text('Node', 'Any'),
  nodeSelector: labels('Labels that nodes need', 'Replicas run only on nodes that have all of these labels.'),
  onePerNode: flag('At most one replica per node'),
  exclusive: flag('Never run beside a replacement'),
  labels: labels('Labels', 'Filters and selectors find the replicas by them.'),
  capabilities: lines('Added capabilities', 'None', each('name')),

  checks: list('Health checks', rows.check, {
    identity: 'name',
    add: 'Add a check',
    initial: { name: 'http', kind: 'HTTP' },
    none: 'No checks',
    hint: 'Only healthy replicas get requests.',
  }),
  skipImageCheck: flag('Ignore the check of the image'),
  restart: list('Restart policy', rows.restart, {
    kind: 'object',
    add: 'Set a policy',
    initial: { when: 'ALWAYS', attempts: 'none' },
    hint: 'By default, a program that exits is always started again.',
  }),
  alerts: flag('Send alerts', { on: true }),
  alertAfter: text('Alert after', 'As each target says', { hint: 'How long a problem must last, such as 5m.' }),

  beforeDeploy: command('Command before a release', 'None', { hint: 'Such as a migration. It must succeed.' }),
  surge: number('Extra replicas', '1, or 0 with volumes', { hint: 'Started before the old ones stop.' }),
  unavailable: number('Missing replicas', '0, or 1 with volumes', { hint: 'Stopped before new ones are ready.' }),
  stableFor: text('Healthy for', '5s', { hint: 'Before a new replica gets requests.' }),
  deadline: text('Deadline', '5m', { hint: 'A release fails after this time without progress.' }),
  drainFor: text('Drain for', '5s', { hint: 'An old replica finishes its requests.' }),
  stopSignal: text('Stop signal', 'SIGTERM'),

  backupEvery: text('Back up every', 'No schedule', { hint: 'Such as 6h or 1d.' }),
  verifyEvery: text('Test a restore every', '24h'),
  backupKeep: number('Newest backups to keep', '24'),
  backupKeepDays: number('Daily backups to keep', '7'),
  backupPause: text('Longest pause for a backup', '30s', { hint: 'With 0s, files are copied while they change.' }),
  beforeBackup: command('Command before a backup', 'None'),
  afterBackup: command('Command after a backup', 'None'),
};

export const runtimeSettings: Record<keyof RuntimeInput, Setting> = {
  ports: list('Forwarded ports', rows.port, {
    add: 'Forward a port',
    hint: 'TCP and UDP ports of the node that lead to the app.',
  }),
  mountFiles: list('Mounted files', rows.file, {
    identity: 'path',
    add: 'Add a file',
    hint: 'Such as configuration. Stored content is never shown, and can be replaced.',
  }),
  secrets: list('Secret files', rows.secretFile, {
    identity: 'path',
    add: 'Add a secret file',
    hint: 'Files of this app alone, which nodes hold only in memory.',
  }),
  namedSecrets: list('Secrets as files', rows.namedSecret, {
    add: 'Mount a secret',
    hint: 'Secrets of the cluster, mounted read-only.',
  }),
  secretEnv: list('Secrets as variables', rows.secretVariable, {
    identity: 'variable',
    add: 'Use a secret',
    hint: 'Secrets of the cluster. A new value is rolled out to the app.',
  }),
  volumeFills: list('Volumes filled from the project', rows.fill, { hint: 'The Compose file copies files into them.' }),
  postStart: list('Commands after the start', rows.hook, { add: 'Add a command', hint: 'Each has to succeed.' }),
  preStop: list('Commands before the stop', rows.hook, { add: 'Add a command' }),
  unsetEnv: lines('Variables to leave out', 'None', each('name')),
  refreshVolumes: lines('Volumes that follow the image until written', 'None', each('name')),
  stopGrace: text('Kill after', '10s', { hint: 'The time after the stop signal.' }),
  hostname: text('Name inside the replica', 'Same as the instance'),
  aliases: lines('Further names in the project', 'None', each('name')),
  networks: lines('Networks', 'default', each('name')),
  internal: flag('Refuse connections out of the cluster'),
  extraHosts: lines('Lines for /etc/hosts', 'None', each('NAME:ADDRESS')),
  dns: lines('Name servers', 'Same as the node', each('address')),
  dnsSearch: lines('Search domains', 'Same as the node', each('domain')),
  dnsOptions: lines('Resolver options', 'Same as the node', each('option')),
  capDrop: lines('Dropped capabilities', 'None', { hint: 'One name per line, or ALL.' }),
  groupAdd: lines('Further groups', 'None', each('group')),
  devices: lines('Devices', 'None', each('HOST_PATH[:PATH]')),
  readOnly: flag('Read-only root file system'),
  noNewPrivileges: flag('No new privileges'),
  userNamespace: flag('User namespace'),
  tmpfs: lines('File systems in memory', 'None', each('PATH[:OPTIONS]')),
  shmSizeMb: number('Shared memory in MiB', 'Half of the memory'),
  pidsLimit: number('Limit of processes', '4096'),
  init: choice('Process 1', { '': 'Default', true: 'muster-init', false: 'The program' }),
  ulimits: lines('Resource limits', 'None', each('NAME=SOFT[:HARD]')),
  sysctls: lines('Kernel parameters', 'None', each('NAME=VALUE')),
  tty: flag('Run on a terminal'),
};

export const settings = { ...appSettings, ...runtimeSettings };

export type Name = keyof typeof settings;

export const names = Object.keys(settings) as Name[];
