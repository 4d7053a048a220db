// ---- Shells
// A shell has a terminal in its task, so that prompts and Ctrl-C work. Here it has only lines: nothing moves a cursor.

const mostOutput = 100000, mostOutputLines = 2000; // what the window of a shell keeps
const shellCommand = ['sh', '-c', 'command -v bash >/dev/null && exec bash --noediting; exec sh'];
const proxyAdvice = 'Failed to open the WebSocket for the shell. A proxy in front of the node must forward WebSockets. For nginx: ' +
  'proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;';

/** Returns what a terminal has written, without its control sequences. Of an overwritten line, the last text stays. @param {string} text */
function plainText(text) {
  return text.replace(/\x1b(\][^\x07\x1b\n]*(\x07|\x1b\\)?|\[[0-?]*[ -/]*[@-~]?|[ -/]*[0-~]?)/g, '')
    .split('\n').map((line) => line.split('\r').findLast(Boolean) || '').join('\n')
    .replace(/.\x08/g, '').replace(/[\x00-\x08\x0b-\x1f]/g, '');
}

/**
 * Opens the WebSocket for a command in a task. Its request can have no header with the session, so it gets a code that works once, and
 * only for this origin.
 * @param {string} task
 */
async function openSocket(task) {
  const answer = await send('POST', 'v1/session/code');
  if (!answer.ok) throw new Error(await fault(answer));
  const url = new URL(`v1/tasks/${task}/exec`, location.href);
  url.protocol = url.protocol.replace('http', 'ws');
  const socket = new WebSocket(url, ['orch-exec', (await answer.json()).token]);
  socket.binaryType = 'arraybuffer';
  return socket;
}

actions.shell = async (of) => {
  const socket = await openSocket(of.task || ''), box = /** @type {HTMLDialogElement} */ ($('shell'));
  const screen = /** @type {HTMLElement} */ (box.querySelector('pre')), state = /** @type {HTMLElement} */ (box.querySelector('[role=status]'));
  const input = /** @type {HTMLTextAreaElement} */ (box.querySelector('textarea')), form = /** @type {HTMLFormElement} */ (input.form);
  const decoder = new TextDecoder(), history = [''];
  let output = '', drawing = 0, room = 0, back = 0, last = proxyAdvice;

  const draw = () => {
    const kept = output.slice(-mostOutput).split('\n').slice(-mostOutputLines).join('\n');
    if (kept !== output) output = '(earlier output omitted)\n' + kept;
    const follows = screen.scrollHeight - screen.scrollTop - screen.clientHeight < 40, text = plainText(output);
    drawing = 0;
    screen.textContent = text;
    if (follows) screen.scrollTop = screen.scrollHeight;
    input.classList.toggle('masked', /pass(word|phrase)[^\n]*: ?$/i.test(text.slice(-200)));
  };
  /** Sends text to the terminal, and reports whether the node had room for it. @param {string} text */
  const type = (text) => {
    const message = new TextEncoder().encode('\0' + text);
    if (message.length > Math.min(room, 65536)) {
      state.textContent = 'Too much input for the shell to accept right now.';
      return false;
    }
    room -= message.length - 1;
    socket.send(message);
    screen.scrollTop = screen.scrollHeight;
    return true;
  };

  socket.onopen = () => {
    last = 'Connection lost. The shell was closed.';
    state.textContent = 'This shell is line-based, so editors and top do not work. Closing the dialog exits the shell.';
    socket.send(JSON.stringify({
      command: shellCommand, env: { TERM: 'dumb', PAGER: 'cat' }, stdin: true, tty: true, rows: 24, cols: Math.max(80, Math.floor(screen.clientWidth / 8.2)),
    }));
  };
  socket.onmessage = ({ data }) => {
    if (typeof data !== 'string') {
      if (data.byteLength < 2) return; // it only keeps the connection alive
      output += decoder.decode(new Uint8Array(data, 1), { stream: true });
      if (output.length > 10 * mostOutput) output = output.slice(-mostOutput); // a hidden tab seldom draws
      drawing ||= setTimeout(draw, 50);
      return;
    }
    const { stdin, end, error } = JSON.parse(data);
    room += stdin || 0;
    if (end) last = end.reason || `The shell exited with code ${end.exit_code}.` + (end.exit_code === 137 ? ' It was killed, possibly because the task stopped.' : '');
    if (error) last = error.detail + (error.hint ? ` (${error.hint})` : '');
    if (end || error) socket.close();
  };
  socket.onclose = () => {
    state.textContent = last;
    form.inert = true;
  };

  form.onsubmit = (e) => {
    e.preventDefault();
    if (!type(input.value + '\n')) return;
    if (input.value && !input.classList.contains('masked')) history.splice(1, 0, input.value);
    input.value = '';
    back = 0;
  };
  form.onclick = (e) => {
    const key = e.target instanceof HTMLElement && e.target.dataset.key;
    if (key) type(String.fromCharCode(Number(key)));
    input.focus();
  };
  input.onkeydown = (e) => {
    const selects = input.selectionStart !== input.selectionEnd, step = { ArrowUp: 1, ArrowDown: -1 }[e.key];
    if (e.key === 'Enter' && !e.shiftKey && !e.isComposing) form.requestSubmit();
    else if (e.ctrlKey && e.key === 'c' && !selects) input.value = type('\x03') ? '' : input.value;
    else if (e.ctrlKey && e.key === 'd' && !input.value) type('\x04');
    else if (step && history[back + step] !== undefined && input.value === history[back]) input.value = history[back += step];
    else return;
    e.preventDefault();
  };
  box.oncancel = (e) => { if (!form.inert) e.preventDefault(); }; // Esc is a habit in terminals
  box.onclose = () => {
    clearTimeout(drawing);
    socket.onmessage = socket.onclose = null;
    socket.close();
    screen.textContent = input.value = '';
  };
  /** @type {HTMLElement} */ (box.querySelector('h2')).textContent = 'Shell in ' + of.task;
  state.textContent = 'Connecting …';
  form.inert = false;
  box.showModal();
  input.focus();
};
