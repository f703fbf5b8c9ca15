// Lists the newest instances with Relay:
//
//   npm ci && npm run build
//   MUSTER_KEY=... node instances.ts http://127.0.0.1:9000/graphql
import Relay from 'relay-runtime';
import query, { type instancesQuery } from './__generated__/instancesQuery.graphql.ts';
import { createEnvironment } from './relay-environment.ts';

// The compiler reads this text. In an app, Relay's plugin for your bundler replaces it by the import above.
const { graphql } = Relay;
export const source = (): unknown => graphql`
  query instancesQuery {
    instances(orderBy: { field: CREATED_AT, direction: DESC }) {
      nodes { id name labels why { subjectId severity } }
    }
  }
`;

const environment = createEnvironment(process.argv[2], process.env.MUSTER_KEY);
const data = await Relay.fetchQuery<instancesQuery>(environment, query, {}).toPromise();
for (const { id, name, labels, why } of data?.instances?.nodes ?? []) {
  console.log(id, name, why.severity, labels);
}
