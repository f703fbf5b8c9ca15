// The settings of a registered service that are one text in its form.
import type * as api from '../operations';
import { nonzero } from './periods';

type Service = NonNullable<api.ServicePageQuery['service']>;

interface TextSetting {
  label: string;
  placeholder: string;
  hint: string;
  fact?: string; // its name on the page of the service, if that shows it
  format: (service: Service) => string; // empty for the default
  parse: (text: string) => unknown; // returns the value for the input
}

const parseDuration = (text: string): string => text.trim() || '0s';

const table = {
  stableFor: {
    label: 'Healthy for',
    placeholder: '0s',
    hint: 'Before its entries are published.',
    format: ({ stableFor }) => nonzero(stableFor),
    parse: parseDuration,
  },
  removeAfter: {
    label: 'Remove after',
    placeholder: 'Never',
    hint: 'When a check has failed this long, such as 10m.',
    fact: 'Removed after failing for',
    format: ({ removeAfter }) => nonzero(removeAfter),
    parse: parseDuration,
  },
} satisfies Record<string, TextSetting>;

export type SettingName = keyof typeof table;

export const textSettings = Object.entries(table) as [SettingName, TextSetting][];

// mapSettings returns an object with one value for each setting, under its name in the API.
export const mapSettings = <Value>(
  valueOf: (setting: TextSetting, name: SettingName) => Value,
): Record<SettingName, Value> =>
  Object.fromEntries(textSettings.map(([name, setting]) => [name, valueOf(setting, name)])) as Record<
    SettingName,
    Value
  >;

// factsOf returns the settings that the page of a service shows.
export const factsOf = (service: Service): Record<string, string> =>
  Object.fromEntries(textSettings.flatMap(([, { fact, format }]) => (fact ? [[fact, format(service)]] : [])));
