// ---- The editor for a job

/**
 * The unsaved texts of this tab by job, each with the ETag of the version that it is based on. A pasted text has no ETag yet.
 * @type {Map<string, { text: string, etag?: string }>}
 */
const drafts = new Map();

const editor = () => /** @type {HTMLFormElement | null} */ ($('edit-job'));

/** Reports whether the address is that of an editor with unsaved text. */
const isEditing = () => !!editor()?.hasAttribute('data-edited') && new URLSearchParams(location.search).get('edit') === editor()?.dataset.job;

/** @param {HTMLFormElement} form */
function keepDraft(form) {
  form.setAttribute('data-edited', '');
  drafts.set(form.dataset.job || '', { text: form.file.value, etag: form.dataset.etag });
}

/** @param {HTMLFormElement} form */
function dropDraft(form) {
  form.removeAttribute('data-edited');
  drafts.delete(form.dataset.job || '');
}

/** Puts the unsaved text into an editor that has just appeared, and previews it. */
function restoreDraft() {
  const form = editor(), draft = drafts.get(form?.dataset.job || '');
  if (!form || !draft || form.hasAttribute('data-edited')) return;

  say(draft.etag ? 'Restored your unsaved edit.' : `${form.dataset.job} already exists. Check the preview, and save to update it.`);
  form.file.value = draft.text;
  form.dataset.etag = draft.etag || form.dataset.etag;
  keepDraft(form);
  form.requestSubmit();
}

Object.assign(actions, {
  discard() {
    const form = editor();
    if (form) dropDraft(form);
    $('submit')?.remove();
    etag = '';
    load();
  },
  rebase(/** @type {DOMStringMap} */ of) {
    const form = editor();
    if (!form) return;
    form.dataset.etag = of.etag;
    keepDraft(form);
    form.requestSubmit();
  },
});

/** Writes the job of a review, unless it has changed since. @param {string} name @param {any} review */
async function putJob(name, review, query = '') {
  const headers = { ...jobHeaders, 'If-Match': `"${review.etag}"`, ...review.keep_digest && { 'Orch-Digest': 'keep' } };
  const answer = await ask('v1/jobs/' + name + query, { method: 'PUT', body: review.job, headers });
  if (answer.status === 412) throw new Error(`${name} has just changed, so nothing was saved. Your text is kept. To see the changes, press Preview.`);
  if (!answer.ok) throw new Error(await fault(answer));
  return jobIn(answer);
}

/** Shows what the editor's text would do. Returns its review and risks, or nothing if the job is unchanged. @param {HTMLFormElement} form @param {HTMLElement} preview */
async function previewEdit(form, preview) {
  const name = form.dataset.job || '';
  const answer = await convert(form.file.value, `${location.search}&etag=${encodeURIComponent(form.dataset.etag || '')}`);
  const review = await answer.json();
  preview.innerHTML = review.html; // it comes from a template
  if (review.conflict) {
    keepDraft(form); // so that even an unchanged text can be discarded
    throw new Error(`${name} has changed since you opened it, so nothing was saved. Your text is kept.`);
  }
  if (!review.job) return;

  const planned = await putJob(name, review, '?dry_run=true&accept=' + overridable);
  planned.warnings.unshift(...warningsIn(answer));
  if (planned.plan.action === 'replace' && !planned.schedule && !planned.warnings.some((/** @type {any} */ w) => w.code === 'work_repeated')) {
    planned.warnings.push({ detail: 'saving starts a new run of all tasks, even if the job is stopped or complete' });
  }
  preview.append(...previewOf(planned, false));
  const risks = [...warningsOf(planned), ...tellPlan({ plan: { slots: planned.plan.slots.filter(isUnplaced) } }, [])];
  return { review, risks, query: confirmedQuery(planned) };
}

const isUnplaced = (/** @type {any} */ slot) => (slot.action === 'create' || slot.action === 'move') && !slot.node;

addEventListener('input', (e) => {
  const form = editor();
  if (!form || e.target !== form.file) return;
  keepDraft(form);
  if (!document.querySelector('[data-do=rebase]')) $('preview')?.replaceChildren(); // the other changes are needed while typing
});

addEventListener('submit', async (e) => {
  const form = editor(), preview = $('preview'), problem = $('refused');
  if (!form || e.target !== form || !preview || !problem) return;
  e.preventDefault();
  if (form.hasAttribute('aria-busy')) return;

  const name = form.dataset.job || '', saves = e.submitter?.getAttribute('value') === 'save';
  form.setAttribute('aria-busy', 'true');
  form.file.readOnly = true; // the preview and the write must be of the text on the screen
  problem.textContent = '';
  preview.replaceChildren();
  let isSent = false;
  try {
    const edit = await previewEdit(form, preview);
    if (edit && saves && form.isConnected && await confirmRisks(`Save ${name}?`, 'Save anyway', edit.risks)) {
      isSent = true;
      const job = await putJob(name, edit.review, edit.query);
      dropDraft(form);
      say(job.durability ? `Saved ${name}, but too few nodes have stored it yet.` : `Saved ${name}.`);
      go('?job=' + name);
    }
  } catch (error) {
    const isUnknown = isSent && error instanceof TypeError;
    problem.textContent = messageOf(error) + (isUnknown ? ' The job may have been saved.' : '');
  }
  for (const result of [preview, problem]) result.scrollIntoView({ block: 'nearest' });
  form.file.readOnly = false;
  form.removeAttribute('aria-busy');
});

addEventListener('beforeunload', (e) => {
  if (isEditing()) e.preventDefault();
});
