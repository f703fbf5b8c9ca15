import type { ReactNode } from 'react';
import type { SettingChangeFragment } from '../operations';
import { Ask } from './dialog';
import { FieldChanges } from './diff';

interface Props {
  name: string;
  href: string;
  differences: SettingChangeFragment[];
}

// FoundDialog shows the existing object that a request with ifMissing has returned.
export function FoundDialog({ name, href, differences }: Props): ReactNode {
  return (
    <Ask title={`${name} already exists`} submit="Open" leave="Close" onSubmit={() => location.assign(href)}>
      <p>
        Nothing was changed.{' '}
        {differences.length > 0
          ? 'Its settings differ from those that you entered:'
          : 'It has the settings that you entered.'}
      </p>
      <FieldChanges changes={differences} />
    </Ask>
  );
}
