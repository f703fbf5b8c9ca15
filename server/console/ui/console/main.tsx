import '../session'; // takes a sign-in code out of the address before anything else runs
import { createRoot } from 'react-dom/client';
import { Gate } from '../gate';
import type { Session } from '../session';
// Of two equally specific rules the later one wins, so the order of the styles matters.
import './styles/base.css';
import './styles/frame.css';
import './styles/layout.css';
import './styles/parts.css';
import './styles/resources.css';
import './styles/services.css';
import 'uplot/dist/uPlot.min.css';
import './styles/charts.css';
import './styles/app.css';
import './styles/log.css';
import './styles/home.css';
import './styles/settings.css';
import './styles/compose.css';
import './styles/project.css';
import { shareSession } from './share';
import { Shell } from './shell';
import { applyTheme } from './theme';

applyTheme();

const note =
  'The browser keeps a session, not the key. Unless you stay signed in, it ends after 12 hours or with the last tab.';

const refuses = ({ role }: Session): string =>
  ['REGISTRAR', 'NODE'].includes(role)
    ? `A ${role} key may not read the cluster. Sign in with a VIEWER, OPERATOR, DEPLOYER or ADMIN key.`
    : '';

createRoot(document.getElementById('console')!).render(
  <Gate command="muster console" note={note} start={shareSession} refuses={refuses}>
    {(entry) => <Shell key={entry.session.key} {...entry} />}
  </Gate>,
);
