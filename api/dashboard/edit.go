package dashboard

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/jobfile"
)

// editView is the editor for a job's YAML. The script has the text reviewed by [Page.Review], and sends the result to the HTTP API.
type editView struct {
	Name, Project string
	MayEdit       bool
	Text          string
	ETag          string // of the version in Text
	Secrecy       secrecy
	HasValues     bool // the job has values that can be hidden
	IsCompose     bool
	IsStopped     bool
}

func (p *Page) edit(ctx context.Context, r request) (view, error) {
	job, err := fetch(ctx, p.service.Job, r.Get("edit"))
	if err != nil {
		return view{}, err
	}

	who := viewerOf(ctx)
	e := editView{Name: job.Name, Project: job.Project(), MayEdit: who.mayRun(job)}
	if e.MayEdit {
		e.ETag = job.ETag
		e.Secrecy = newSecrecy(r, true, "?edit="+url.QueryEscape(job.Name))
		e.HasValues = len(job.Differs(api.Token{Role: api.ReadRole}.Show(job))) > 0
		e.IsCompose = job.Labels[api.LabelOrigin] != ""
		e.IsStopped = jobRow{Job: job}.Stopped()

		text, err := jobfile.Format(withoutPins(e.Secrecy.token(who).Show(job)))
		if err != nil {
			return view{}, err
		}
		e.Text = string(text)
	}
	return view{Title: "Edit " + job.Name, Tab: "jobs", Name: "edit.html", Data: e}, nil
}

// A Review tells the editor's script what an edit changes, and how to save it.
type Review struct {
	Job        string        `json:"job,omitempty"` // the body of the write; empty after a conflict, or if nothing changes
	ETag       string        `json:"etag"`          // of the job's current version
	KeepDigest bool          `json:"keep_digest"`
	IsConflict bool          `json:"conflict"` // the job has changed since the editor loaded it
	HTML       template.HTML `json:"html"`     // the changes of the edit or, after a conflict, those of the other write
}

// changesView lists the differences between two specifications of a job.
type changesView struct {
	Job      api.Job // the current version, whose values templates must not show
	Fields   []string
	Sections []section
	IsKnown  bool // after a conflict: the node still has the version that the editor loaded
}

// Review completes an edited job with what the editor does not show, and compares it with the current version. It writes nothing. The
// query of r is that of the editor's view, with the ETag that the editor loaded. NamesCopies says that the text has the field copies.
func (p *Page) Review(r *http.Request, edited api.Job, namesCopies bool) (Review, error) {
	ctx, cancel := context.WithTimeout(p.withReader(r.Context()), patience)
	defer cancel()
	query, who := request{Values: r.URL.Query()}, viewerOf(ctx)

	current, err := fetch(ctx, p.service.Job, query.Get("edit"))
	if api.CodeOf(err) == api.JobNotFound {
		return Review{}, api.Errorf(api.JobNotFound, "job %.80s has been removed", query.Get("edit")).
			WithHint(`to create it again, copy the text to "Run a job"`)
	}
	if err != nil {
		return Review{}, err
	}
	if !who.mayRun(current) {
		return Review{}, who.Refuse("editing job " + current.Name)
	}
	reader := newSecrecy(query, true, "").token(who)

	review := Review{ETag: current.ETag}
	if etag := query.Get("etag"); etag != current.ETag {
		changes := changesView{Job: current}
		if loaded, err := p.service.Generation(ctx, current.Name, etag); err == nil && etag != "" {
			loaded = redacted(ctx, loaded)
			changes = changesView{current, loaded.Differs(current), differences(loaded, current, reader), true}
		}

		// Each run of a schedule is a new version, which must not keep a frequent job from being edited.
		hasOnlyRun := changes.IsKnown && len(changes.Fields) == 0 && current.Schedule != "" && !jobRow{Job: current}.Stopped()
		if !hasOnlyRun {
			review.IsConflict = true
			review.HTML = execute("conflict", changes)
			return review, nil
		}
	}

	typed := withPins(edited, current)
	job, err := completeEdit(typed, current, namesCopies)
	if err != nil {
		return Review{}, err
	}

	// New values appear as they were typed, since they are on the screen already.
	lines := slices.Concat(beyond(current, reader.Show(current), job, "−"), beyond(job, typed, current, "+"))
	changes := changesView{Job: current, Fields: current.Differs(job), Sections: sectionsByKey(lines)}
	review.HTML = execute("changes", changes)
	if len(changes.Fields) == 0 {
		return review, nil
	}
	if err := job.Validate(); err != nil {
		return Review{}, err
	}

	// A job's JSON omits a 0, and a PUT would then keep the copies.
	var sent any = job
	if current.Copies > 0 && job.Copies == 0 {
		sent = struct {
			api.Job
			Copies int `json:"copies"`
		}{Job: job}
	}

	body, err := json.Marshal(sent)
	review.Job = string(body)
	review.KeepDigest = hasSameImage(job, current)
	return review, err
}

func hasSameImage(a, b api.Job) bool { return a.Image == b.Image && a.Driver == b.Driver }

// withoutPins returns a job without the digest of its image and the versions of its secrets, which the cluster sets.
func withoutPins(job api.Job) api.Job {
	job.Digest = ""
	job.Secrets = slices.Clone(job.Secrets)
	for i := range job.Secrets {
		job.Secrets[i].Version = ""
	}
	return job
}

// withPins undoes [withoutPins] for the image and the secrets that the current version has too.
func withPins(job, current api.Job) api.Job {
	if hasSameImage(job, current) {
		job.Digest = cmp.Or(job.Digest, current.Digest)
	}

	job.Secrets = slices.Clone(job.Secrets)
	for i, file := range job.Secrets {
		stored := counterpart(current.Secrets, i, func(f api.SecretFile) bool { return f.Secret == file.Secret })
		job.Secrets[i].Version = cmp.Or(file.Version, stored.Version)
	}
	return job
}

// counterpart returns the stored item that matches the edited item at index i, or the zero value. It prefers the same position.
func counterpart[T any](stored []T, i int, matches func(T) bool) (found T) {
	if i < len(stored) && matches(stored[i]) {
		return stored[i]
	}
	if at := slices.IndexFunc(stored, matches); at >= 0 {
		return stored[at]
	}
	return found
}

// damagedPlaceholder matches what is left of [api.Hidden] after a stray key.
var damagedPlaceholder = regexp.MustCompile(`(?i)\(hidden|hidden\)`)

// completeEdit returns a job in which the values of the current version replace each [api.Hidden].
func completeEdit(job, current api.Job, namesCopies bool) (api.Job, error) {
	invalid := api.Errorf(api.Invalid, "the job is not valid")
	refuse := func(field, format string, args ...any) {
		invalid.Fields = append(invalid.Fields, api.FieldError{Pointer: "#/" + field, Detail: fmt.Sprintf(format, args...)})
	}
	if job.Name != current.Name {
		refuse("name", `must stay %s, because a job cannot be renamed. To create another job, copy the text to "Run a job"`, current.Name)
	}
	if current.Copies > 0 && !namesCopies {
		refuse("copies", "is missing. To keep the copies of the volumes, write copies: %d. To delete them, write copies: 0", current.Copies)
	}

	reveal := func(field string, values, stored map[string]string) map[string]string {
		values = maps.Clone(values)
		for _, key := range slices.Sorted(maps.Keys(values)) {
			at := field + "/" + api.PointerToken(key)
			value, isStored := stored[key]
			switch typed := values[key]; {
			case typed == api.Hidden && isStored:
				values[key] = value
			case typed == api.Hidden:
				refuse(at, `has no stored value to keep, since its name, hook or volume has changed. Replace %s with the value, `+
					`which "Show values" reveals on the page "Specification"`, api.Hidden)
			case isStored && typed != value && damagedPlaceholder.MatchString(typed):
				refuse(at, "looks like a mistyped %s. Write exactly that to keep the value, or replace all of it", api.Hidden)
			}
		}
		return values
	}
	revealHooks := func(field string, hooks, stored []api.Hook) []api.Hook {
		hooks = slices.Clone(hooks)
		for i, hook := range hooks {
			// Hooks with the same command are told apart only by their order, which a deletion makes ambiguous.
			differs := func(h api.Hook) bool { return !slices.Equal(h.Command, hook.Command) }
			alike := slices.DeleteFunc(slices.Clone(stored), differs)
			edited := slices.DeleteFunc(slices.Clone(hooks), differs)
			position := len(slices.DeleteFunc(slices.Clone(hooks[:i]), differs))

			var old api.Hook
			switch {
			case len(alike) == len(edited):
				old = alike[position]
			case len(alike) == 1:
				old = alike[0]
			case len(hooks) == 1 && len(stored) == 1:
				old = stored[0] // the command of the only hook was edited
			}
			hooks[i].Env = reveal(fmt.Sprintf("%s/%d/env", field, i), hook.Env, old.Env)
		}
		return hooks
	}

	job.Env = reveal("env", job.Env, current.Env)
	job.PostStart = revealHooks("post_start", job.PostStart, current.PostStart)
	job.PreStop = revealHooks("pre_stop", job.PreStop, current.PreStop)
	job.Volumes = slices.Clone(job.Volumes)
	for i, volume := range job.Volumes {
		old := counterpart(current.Volumes, i, func(v api.Volume) bool { return v.Source == volume.Source })
		job.Volumes[i].Options = reveal(fmt.Sprintf("volumes/%d/options", i), volume.Options, old.Options)
	}

	if len(invalid.Fields) > 0 {
		return job, invalid
	}
	return job, nil
}
