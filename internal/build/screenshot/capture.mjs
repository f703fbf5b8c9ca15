// Signs in with a link, and saves a picture of the console's first page, or of the playground after the README's story.
// It speaks the DevTools protocol over a pipe.
//
//   node capture.mjs LINK FILE
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const [link, file] = process.argv.slice(2);
const flags = ['no-sandbox', 'disable-gpu', 'hide-scrollbars', 'font-render-hinting=none', 'remote-debugging-pipe'];
const stdio = ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'];
const browser = spawn('chromium-headless-shell', flags.map((flag) => `--${flag}`), { stdio });
const chunks = browser.stdio[4].setEncoding('utf8')[Symbol.asyncIterator]();
let unread = '';
let sessionId;

// call sends a command and returns its result. It skips the events before that.
async function call(method, params) {
  browser.stdio[3].write(`${JSON.stringify({ id: 1, method, params, sessionId })}\0`);
  for (;;) {
    const { value, done } = await chunks.next();
    if (done) throw new Error('Chromium has ended');
    const messages = (unread + value).split('\0');
    unread = messages.pop();
    const answer = messages.map((text) => JSON.parse(text)).find((message) => message.id);
    if (answer) return answer.result;
  }
}

async function waitFor(expression) {
  for (let attempt = 0; attempt < 60; attempt++) {
    await sleep(1000);
    if ((await call('Runtime.evaluate', { expression: `Boolean(${expression})` }))?.result.value) return;
  }
  throw new Error(`this never holds: ${expression}`);
}

// click uses the mouse on the first element that matches a selector and begins with a text.
async function click(selector, text = '') {
  const element = `[...document.querySelectorAll('${selector}')].find((e) => e.innerText.startsWith('${text}'))`;
  await waitFor(element);
  const expression = `${element}.getBoundingClientRect().toJSON()`;
  const { x, y } = (await call('Runtime.evaluate', { expression, returnByValue: true })).result.value;
  for (const type of ['mousePressed', 'mouseReleased']) {
    await call('Input.dispatchMouseEvent', { type, x: x + 10, y: y + 10, button: 'left', clickCount: 1 });
  }
}

// runTab runs the first operation of a tab, or the named one, and waits for a text on the page.
async function runTab({ tab, operation, shows }) {
  await click('.graphiql-tab-button', tab);
  // GraphiQL reads the operation's name a moment after the tab's text, and would run the previous name until then.
  const tabState = `JSON.parse(localStorage['graphiql:tabState'] ?? null)`;
  await waitFor(`(s => s?.tabs[s.activeTabIndex].operationName)(${tabState}) === '${tab}'`);
  if (operation) {
    await click('button.graphiql-execute-button-operation');
    await click('[role=menuitemradio] span', operation);
  }
  await click('.graphiql-execute-button-primary');
  await waitFor(`document.body.innerText.includes('${shows}')`);
}

async function preparePlayground() {
  await waitFor(`document.querySelector('.graphiql-query-editor .view-line')`);
  await runTab({ tab: 'Watch', shows: 'listening' });
  await runTab({ tab: 'Launch', shows: 'RUNNING' });
  await runTab({ tab: 'Register', shows: 'DEPLOYING' });
  await runTab({ tab: 'Report', shows: 'DEPLOYING → RUNNING' });
  await runTab({ tab: 'Report', operation: 'ReportCritical', shows: 'alive is CRITICAL' });
  await click('.graphiql-tab-button', 'Watch');
  await waitFor(`document.querySelector('.muster-events')`);
}

async function prepareConsole() {
  await waitFor(`document.querySelector('.home-load b')`);
  await call('Runtime.evaluate', { expression: `location.hash = '#/?span=10m'` });
  await waitFor(`document.querySelector('.home-traffic') && document.querySelector('.uptime-bar')`);
}

const isPlayground = link.includes('/playground/');
const height = isPlayground ? 700 : 860;
const { targetId } = await call('Target.createTarget', { url: link });
({ sessionId } = await call('Target.attachToTarget', { targetId, flatten: true }));
await call('Emulation.setDeviceMetricsOverride', { width: 1440, height, deviceScaleFactor: 2, mobile: false });
await (isPlayground ? preparePlayground() : prepareConsole());
writeFileSync(file, (await call('Page.captureScreenshot')).data, 'base64');
browser.stdio[3].end();
