// A cache for Apollo Client that fits muster's schema:
//
//   const apollo = new ApolloClient({ link, cache: createCache() });
import { InMemoryCache } from '@apollo/client';

// The field that identifies an object. Select it in every query. Apollo's default takes any field named `id`, but
// that of a volume may be empty or shared with its copies, and those of mounts and summaries name other things.
export const keyFields = {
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

// Objects that exist once in their parent. Queries that select different fields of them must not evict each other.
export const parts = ['Alerting', 'AppliedProject', 'ClusterHealth', 'Ingress', 'ReleaseSpec', 'Runtime', 'ServerInfo', 'Why'];

export function createCache() {
  return new InMemoryCache({
    dataIdFromObject(object) {
      const key = object[keyFields[object.__typename]];
      return key ? `${object.__typename}:${key}` : false;
    },
    typePolicies: Object.fromEntries(parts.map((type) => [type, { merge: true }])),
  });
}

// Options for queries of stateAt, difference, changes and timeline, whose objects would overwrite the present ones:
//
//   apollo.query({ query, variables, ...ofThePast });
export const ofThePast = { fetchPolicy: 'no-cache' };
