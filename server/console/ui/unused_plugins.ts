// The playground does not offer these default plugins of GraphiQL. build.mjs puts this file in the place of their
// packages, which would add much to the bundle.
export const COLLECTIONS_PLUGIN = undefined;
export const QUERY_BUILDER_PLUGIN = undefined;
