import { type ReactNode, useEffect, useRef, useState } from 'react';
import { Label, Slider, SliderThumb, SliderTrack } from 'react-aria-components';
import { useConsole, useVersion } from '../context';
import { moment, span } from '../format';
import { OldestChange } from '../operations';
import { useQuery } from '../query';
import { setParam, useRoute } from '../route';
import { useSeconds } from './time';

// LiveStatus says whether the pages follow the server.
export function LiveStatus(): ReactNode {
  const { present } = useConsole();
  useVersion(present);
  const { connection, received, revision, gaps } = present;
  useEffect(() => {
    document.documentElement.dataset.connection = connection; // nothing is green without a connection
  }, [connection]);
  return (
    <p className={`live ${connection}`} data-received={received} data-revision={revision} data-gaps={gaps}>
      {{ connecting: 'Connecting…', live: 'Live', lost: 'Offline' }[connection]}
    </p>
  );
}

function Lost(): ReactNode {
  const { present } = useConsole();
  const now = useSeconds();
  return (
    <div className="banner lost">
      <span role="alert">
        {present.why ? 'The connection to the server is lost.' : 'The server cannot be reached by WebSocket.'}{' '}
        {present.error} The page continues by itself when the server answers.
      </span>{' '}
      {present.why ? (
        <b>What you see is {span(Math.max(now - present.lostAt, 0))} old.</b>
      ) : (
        'A proxy in front of it must forward the headers Upgrade and Connection.'
      )}
    </div>
  );
}

// Banners says when the pages do not show the present, and has the slider that chooses the time.
export function Banners(): ReactNode {
  const { present, at } = useConsole();
  const { page } = useRoute();
  useVersion(present);
  return (
    <>
      {present.connection === 'lost' && <Lost />}
      {(at !== undefined || page === 'changes') && <TimeSlider />}
    </>
  );
}

function TimeSlider(): ReactNode {
  const { present, at } = useConsole();
  const oldest = useQuery(OldestChange, {}).data?.changes?.nodes[0]?.at;
  const [dragged, setDragged] = useState<number | null>(null);
  const [typed, setTyped] = useState<string | null>(null); // an exact time, until Enter or the end of the focus
  useSeconds();
  const last = Math.floor(present.now() / 1000);
  const first = Math.min(oldest ? Math.ceil(Date.parse(oldest) / 1000) : last, last - 1);
  const value = dragged ?? (at ? Math.floor(Date.parse(at) / 1000) : last);
  const choose = (second: number): void => setParam('at', second < last ? new Date(second * 1000).toISOString() : '');
  // The server rebuilds the cluster for each time, so a time counts when the slider has rested.
  useEffect(() => {
    if (dragged === null) return;
    const timer = setTimeout(() => {
      choose(dragged);
      setDragged(null);
    }, 250);
    return () => clearTimeout(timer);
    // eslint-disable-next-line react-hooks/exhaustive-deps -- the passing of time must not restart the timer
  }, [dragged]);
  const chooseTyped = (): void => {
    if (typed) choose(Math.floor(new Date(typed).getTime() / 1000));
    setTyped(null);
  };
  const thumb = useRef<HTMLInputElement>(null);
  useEffect(() => thumb.current?.setAttribute('aria-valuetext', moment(value * 1000))); // instead of the seconds since 1970
  const local = new Date((value - new Date(value * 1000).getTimezoneOffset() * 60) * 1000).toISOString().slice(0, 19);
  return (
    <section className={at ? 'banner past' : 'banner'} aria-label="Time">
      <Slider minValue={first} maxValue={last} value={value} onChange={setDragged} className="slider">
        <Label>
          {value < last ? (
            <b>
              You see the cluster as it was at {moment(value * 1000)}, {span((last - value) * 1000)} ago.
            </b>
          ) : (
            'Move the slider to see the cluster as it was.'
          )}
        </Label>
        <SliderTrack className="track">
          <SliderThumb className="thumb" inputRef={thumb} />
        </SliderTrack>
      </Slider>
      {at && (
        <div className="row">
          <input
            type="datetime-local"
            step={1}
            aria-label="Exact time"
            value={typed ?? local}
            onChange={(e) => setTyped(e.target.value)}
            onKeyDown={(e) => e.key === 'Enter' && chooseTyped()}
            onBlur={chooseTyped}
          />
          <button onClick={() => choose(last)}>Back to now</button>
        </div>
      )}
    </section>
  );
}
