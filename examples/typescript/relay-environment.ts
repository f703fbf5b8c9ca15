// An environment for Relay that fits muster's schema, together with relay.config.json.
//
// Relay expects each field `id` to be unique among all types. In muster it is not: `why` repeats the id of its subject,
// and a node can have any name. So relay.config.json names an id field that no type has, and getDataID decides.
import Relay, { type Environment } from 'relay-runtime';

// The field that identifies an object. Select it in every query and fragment: the compiler does not add it.
const keyFields: Record<string, string> = {
  AccessKey: 'id',
  App: 'id',
  Host: 'id',
  Image: 'id',
  Instance: 'id',
  Job: 'id',
  JobRun: 'id',
  JoinToken: 'id',
  Maintenance: 'id',
  Node: 'id',
  Problem: 'id',
  Project: 'id',
  ProjectMove: 'id',
  Registration: 'id',
  Rehearsal: 'id',
  Release: 'id',
  Secret: 'id',
  Service: 'id',
  ServiceGroup: 'id',
  Volume: 'key',
  VolumeJob: 'id',
  VolumeRecord: 'name',
};

function getDataID(object: Record<string, unknown>, type: string): string | undefined {
  const key = object[keyFields[type]];
  return key ? `${type}:${key}` : undefined;
}

// Use a second environment for stateAt, difference, changes and timeline: their objects would overwrite present ones.
export function createEnvironment(url: string, key?: string): Environment {
  const network = Relay.Network.create(async ({ text }, variables) => {
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', ...(key && { Authorization: `Bearer ${key}` }) },
      body: JSON.stringify({ query: text, variables }),
    });
    return response.json();
  });
  const identity: object = { getDataID }; // Relay's typings lack this option for the store
  const store = new Relay.Store(new Relay.RecordSource(), identity);
  return new Relay.Environment({ network, store, ...identity });
}
