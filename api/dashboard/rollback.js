// ---- Rollbacks
// The node runs orch rollback itself, so this file has none of its rules. It shows what the command says: first of a dry run.

/**
 * What a button takes back. Services are those for which it offers --with-image.
 * @typedef {{ title: string, path: string, body: object, command: string, services?: string[], warning?: string }} Rollback
 */

Object.assign(actions, {
  rollback: (/** @type {DOMStringMap} */ of) => confirmRollback({
    title: `Roll ${of.job} back to ${of.number ? 'version ' + of.number : 'its last good version'}`, warning: of.warning,
    path: `v1/jobs/${of.job}/rollback`, body: { version: of.version }, command: `orch rollback ${of.job} ${of.version || ''}`.trim(),
  }),
  'rollback-project': (/** @type {DOMStringMap} */ of) => confirmRollback({
    title: `Roll ${of.project} back to release ${of.release}`, services: of.withData?.split(' ').filter(Boolean),
    path: `v1/projects/${of.project}/rollback`, body: { release: Number(of.release) }, command: `orch rollback -p ${of.project} ${of.release}`,
  }),
});

/**
 * Runs a command of the node, writes its streams to elements, and returns its exit code.
 * @param {string} path @param {object} body @param {AbortSignal} signal @param {Record<string, HTMLElement>} streams
 */
async function runCommand(path, body, signal, streams) {
  let code;
  for (const to of Object.values(streams)) to.replaceChildren();
  await lines(path, signal, (entry) => {
    const to = streams[entry.stream];
    if (to && entry.data) {
      to.append(entry.data);
      to.scrollTop = to.scrollHeight;
    }
    code = entry.end?.exit_code;
  }, body);
  if (code === undefined) throw new Error('Connection lost.');
  return code;
}

/** Asks before a rollback, and follows it. @param {Rollback} r */
function confirmRollback(r) {
  const state = element('p', ''), notes = element('pre', '', 'output'), plan = element('pre', '', 'plan'), command = element('pre', '', 'command');
  const choices = (r.services || []).map((name) => Object.assign(document.createElement('input'), { type: 'checkbox', value: name, onchange: look }));
  const labels = choices.map((choice) => {
    const label = element('label', ` Also roll back the image of ${choice.value}. An older image may be unable to read newer data.`);
    label.prepend(choice);
    return label;
  });
  const withoutData = Object.assign(document.createElement('input'), { type: 'checkbox', onchange: look });
  const override = element('label', ' Start without the latest data.');
  override.prepend(withoutData);
  const { box, form, act, cancel, problem } = openDialog(r.title, 'Roll back', element('p', r.warning || '', 'bad'), state, notes, plan, ...labels, element('p', 'Equivalent command:'), command);
  const chosen = () => choices.filter((choice) => choice.checked).map((choice) => choice.value);
  const body = () => chosen().length ? { ...r.body, with_image: chosen() } : r.body;
  let reading = new AbortController();
  cancel.focus(); // and not the first choice, which may cost data

  async function look() {
    reading.abort();
    const { signal } = reading = new AbortController();
    command.textContent = r.command + (chosen().length ? ' --with-image ' + chosen().join(',') : '');
    if (withoutData.checked) command.textContent += ' --without-data';
    state.textContent = 'Previewing changes …';
    problem.textContent = '';
    act.disabled = true;
    try {
      const query = '?dry_run=true' + (withoutData.checked ? '&accept=other_data' : '');
      const code = await runCommand(r.path + query, body(), signal, { stderr: notes, stdout: plan });
      if (code && notes.textContent?.includes('accept=other_data')) plan.after(override); // the refusal names its override
      state.textContent = 'Nothing has changed yet. Dry run output:';
      if (code) problem.textContent = `The dry run failed (exit code ${code}).`;
      act.disabled = false;
    } catch (e) {
      if (!signal.aborted) problem.textContent = messageOf(e);
    }
  }

  form.onsubmit = async (e) => {
    e.preventDefault();
    for (const choice of [...choices, withoutData]) choice.disabled = true;
    act.disabled = act.hidden = plan.hidden = true;
    cancel.textContent = 'Close';
    cancel.focus();
    state.textContent = 'Rolling back. The rollback continues if you close this dialog.';
    problem.textContent = '';
    try {
      const code = await runCommand(r.path + (withoutData.checked ? '?accept=other_data' : ''), body(), reading.signal, { stderr: notes });
      state.textContent = code ? '' : 'Done.';
      if (code) problem.textContent = `The rollback failed (exit code ${code}).`;
    } catch (e) {
      state.textContent = '';
      problem.textContent = messageOf(e) + ' Check the dashboard to see whether the rollback is still running.';
    }
    refresh(0);
  };
  box.addEventListener('close', () => reading.abort(), { once: true });
  look();
}
