import '../session'; // takes a sign-in code out of the address before anything else runs
import { createRoot } from 'react-dom/client';
import { Gate } from '../gate';
import './styles/base.css';
import './styles/frame.css';
import './styles/layout.css';
import './styles/parts.css';
import { shareSession } from './share';
import { Shell } from './shell';
import { applyTheme } from './theme';

applyTheme();

const note =
  'It is exchanged for a session of at most 12 hours, which only the open tabs of the console know, and which ends ' +
  'when you sign out.';

createRoot(document.getElementById('console')!).render(
  <Gate command="muster console" note={note} start={shareSession}>
    {(entry) => <Shell key={entry.session.key} {...entry} />}
  </Gate>,
);
