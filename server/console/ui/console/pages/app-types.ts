import type { AppPageQuery } from '../operations';

export type App = NonNullable<AppPageQuery['app']>;
export type Release = App['releases'][number];
