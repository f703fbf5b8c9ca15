// The fields of the settings that are lists. Their types make the compiler refuse a field of the schema that is missing.
import type * as api from '../operations';
import {
  choice,
  command,
  content,
  flag,
  headers,
  limit,
  lines,
  map,
  number,
  type Setting,
  text,
  verbatim,
} from './setting';

type Fields<Input, Without = never, With extends string = never> = Record<
  Exclude<keyof Input, Without> | With,
  Setting
>;

const rare = { rare: true };
const required = { required: true };

export const variable = {
  name: text('Variable', 'NAME', { required: true, fixed: true }),
  value: content('Value'),
};

export const host: Fields<api.HostInput, 'untranslated' | 'waive' | 'ifVersion'> = {
  host: text('Domain', 'shop.example, or shop.example/api', required),
  port: number('Leads to port', 'Same as the app'),
  protocol: choice('The app speaks', { '': 'HTTP', H2C: 'HTTP/2 without TLS', HTTPS: 'HTTPS' }, rare),
  redirectTo: text('Redirect to', 'No redirect', rare),
  logins: lines('Logins', 'No login', { rare: true, separator: ':', hint: 'One USER:PASSWORD per line.' }),
  allowFrom: lines('Allowed networks', 'All', { rare: true, hint: 'One address or network per line.' }),
  forwardAuth: text('Forward authentication', 'None', { rare: true, hint: 'Such as http://auth:9091/check.' }),
  public: flag('Public: end its restrictions, and let everybody reach it', rare),
  authHeaders: lines('Identity headers', 'None', { rare: true, hint: 'One name per line, such as Remote-User.' }),
  rateLimit: text('Rate limit', 'No limit', { rare: true, hint: 'For each client, such as 100/1m.' }),
  rateBurst: number('Requests at once', 'Those of one period', rare),
  headers: lines('Response headers', 'None', { rare: true, hint: 'One NAME: VALUE per line.' }),
  redirects: lines('Redirects by pattern', 'None', { rare: true, hint: 'One PATTERN TARGET per line.' }),
  requestGrace: text('Time for open requests', '1m', { rare: true, hint: 'An old replica waits for uploads.' }),
  sticky: flag('Keep each client with one replica', rare),
  noCompression: flag('Do not compress responses', rare),
  stripPath: flag('Remove the path from requests', rare),
  allowHttp: flag('Serve plain HTTP too', rare),
  pinned: flag('Keep it when a file is applied', rare),
};

export const port: Fields<api.PortMappingInput> = {
  port: number('Port of the node', 'Any free port'),
  target: number('Port in the replica', 'Same as the app'),
  protocol: choice('Protocol', { '': 'TCP', UDP: 'UDP' }),
  count: number('Consecutive ports', '1', rare),
  address: text('Address of the node', 'As the node is set up', rare),
  public: flag('Public, even if a domain restricts these pages', rare),
};

export const volume: Fields<api.VolumeMountInput> = {
  name: text('Volume', 'Created on first use'),
  path: text('Mounted at', '/data', required),
  hostPath: text('Directory of the node', '', { rare: true, hint: 'In place of a volume.' }),
  subpath: text('Part of the volume', 'All of it', rare),
  tmpfs: text('In memory, with options', 'On disk', { rare: true, hint: 'Such as size=64m.' }),
  readOnly: flag('Read-only', rare),
  shared: flag('Shared with other writers', rare),
  noCopy: flag('Do not fill it from the image', rare),
  createHostPath: flag('Create a missing directory', rare),
};

const ownership = {
  uid: number('Owner id', '0', rare),
  gid: number('Group id', '0', rare),
  mode: text('Permissions in octal', '', rare),
};
const upload: Setting = { kind: 'file', label: 'Or upload a file' };

export const file: Fields<api.FileMountInput, 'id' | 'sha256', 'content' | 'upload'> = {
  path: text('Path of the file', '/etc/app.conf', required),
  content: content('Content'),
  upload,
  ...ownership,
  writable: flag('A replica may change its copy', rare),
};

export const secretFile: Fields<api.SecretMountInput, 'id' | 'value', 'content' | 'upload'> = {
  path: text('Path of the secret file', '/run/secrets/password', required),
  content: content('Secret content'),
  upload,
  ...ownership,
};

const secret = text('Secret', 'NAME, or PROJECT/NAME', required);

export const namedSecret: Fields<api.NamedSecretInput, 'id'> = {
  name: secret,
  path: text('Mounted at', '/run/secrets/NAME'),
  ...ownership,
};

export const secretVariable: Fields<api.SecretVariableInput, 'id'> = {
  variable: text('Variable', 'NAME', required),
  name: secret,
};

export const fill: Fields<api.VolumeFillInput, 'ids' | 'checksums' | 'transient' | 'dataId'> = {
  volume: text('Filled volume', '', required),
};

export const hook: Fields<api.HookInput, 'envPrefix'> = {
  command: command('Hook command', '', required),
  user: text('User of the hook', 'Same as the program', rare),
  dir: text('Directory of the hook', 'Same as the program', rare),
};

const http = { kinds: ['HTTP'], rare: true };
const connection = { kinds: ['HTTP', 'TCP', 'GRPC'], rare: true };
const request = { kinds: ['HTTP', 'GRPC'], rare: true };

const dns = { kinds: ['DNS'] };

// externalCheck has the fields that only the check of an external service can have.
export const externalCheck = {
  query: text('Name to look up', 'shop.example', { ...dns, ...required }),
  record: choice(
    'Record',
    {
      '': 'A',
      AAAA: 'AAAA',
      CAA: 'CAA',
      CNAME: 'CNAME',
      MX: 'MX',
      NS: 'NS',
      PTR: 'PTR',
      SOA: 'SOA',
      SRV: 'SRV',
      TXT: 'TXT',
    },
    dns,
  ),
  statuses: lines('Several expected statuses', 'None', { ...http, hint: 'One per line, such as 200-299 or 401.' }),
  json: map('Expected JSON fields', 'None', { ...http, hint: 'One PATH=VALUE per line, such as db.status=UP.' }),
  minBytes: number('Minimum length in bytes', '0', http),
  method: choice('Method', { '': 'GET', HEAD: 'HEAD', POST: 'POST' }, http),
  requestBody: verbatim('Body of a POST', 'None', { ...http, hint: 'Every VIEWER can read it.' }),
  certDays: number('Days of warning before the certificate expires', 'Up to 14', connection),
};

export const check: Fields<api.CheckInput, keyof typeof externalCheck> = {
  kind: choice('Kind', {
    HTTP: 'HTTP request',
    TCP: 'TCP connection',
    GRPC: 'gRPC health check',
    HEALTHCHECK: 'Command',
    EXEC: 'Command, 1 is a warning',
    TTL: 'Reported by the app',
  }),
  name: text('Name of the check', '', required),
  path: text('Path', '/', { kinds: ['HTTP'] }),
  command: command('Check command', '', { kinds: ['EXEC', 'HEALTHCHECK'], required: true }),
  interval: text('Interval', '10s'),
  port: number('Checked port', 'Same as the app', connection),
  host: text('Host header', 'Address of the replica', request),
  headers: headers('Request headers', 'NAME=VALUE, or NAME from SECRET', request),
  grpcService: text('gRPC service', 'The whole server', { kinds: ['GRPC'] }),
  status: number('Expected status', '200 to 399', http),
  body: text('Expected text', 'Any', http),
  timeout: text('Timeout', '5s', rare),
  tries: number('Attempts per run', '1', rare),
  pause: text('Pause between attempts', '0s', rare),
  initialDelay: text('Initial delay', '0s', rare),
  startPeriod: text('Start period', '0s', rare),
  failAfter: number('Runs until it fails', '1', rare),
  passAfter: number('Runs until it passes', '1', rare),
  tls: flag('Use TLS', request),
  skipVerify: flag('Accept any certificate', request),
};

export const restart: Fields<api.RestartPolicyInput> = {
  when: choice('Restart', { ALWAYS: 'Always', '': 'After a failure', NEVER: 'Never' }),
  attempts: limit('Limit of restarts', '5'),
  window: text('Counted within', '10m'),
  backoff: text('First pause', '1s', rare),
  longest: text('Longest pause', '1m', rare),
  onCheck: flag('Also when a check keeps failing', rare),
};

export const entry: Fields<api.RegistrationSpecInput> = {
  cluster: text('Cluster', '', required),
  protocol: text('Protocol', 'http', required),
  service: text('Service', 'The name of the app'),
  address: text('Address', 'Same as the replica', rare),
  port: number('Announced port', 'Same as the replica', rare),
  priority: number('Priority', '100', rare),
  ttl: text('Expires after', 'The maximum of the feed', rare),
  annotations: map('Annotations', 'NAME=VALUE', rare),
};
