package dashboard_test

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/dashboard"
	"github.com/exitae337/orchestergo/api/jobfile"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// editable is a shop whose job has hidden and pinned values, and may have had another version.
type editable struct {
	*shop
	earlier api.Job
}

func newEditable() *editable {
	s := newShop()
	s.job.ETag, s.job.Digest = "1-a", "sha256:"+strings.Repeat("a", 64)
	s.job.Env = map[string]string{"PASSWORD": "hunter2"}
	s.job.Secrets = []api.SecretFile{{Secret: "key", Version: "0123456789ab"}}
	s.job.PreStop = []api.Hook{
		{Command: []string{"first"}, Env: map[string]string{"TOKEN": "hunter3"}},
		{Command: []string{"second"}, Env: map[string]string{"TOKEN": "hunter4"}},
	}
	return &editable{shop: s}
}

func (e *editable) Job(context.Context, string) (api.Job, error) { return e.job, nil }

func (e *editable) Generation(context.Context, string, string) (api.Job, error) {
	if e.earlier.Name == "" {
		return api.Job{}, api.Errorf(api.JobNotFound, "no such version")
	}
	return e.earlier, nil
}

// text returns what an admin finds in the editor.
func (e *editable) text(t *testing.T, query string) string {
	t.Helper()
	_, text, _ := strings.Cut(viewOf(t, dashboard.New(e, nil), admin, "?edit=shop-db"+query), `autocorrect="off">`)
	text, _, _ = strings.Cut(text, "</textarea>")
	return html.UnescapeString(text)
}

// review reviews a text that was loaded at the version 1-a.
func (e *editable) review(t *testing.T, who api.Token, text string) (dashboard.Review, error) {
	t.Helper()
	file, err := jobfile.Parse([]byte(text))
	testkit.Must(t, err)
	job := api.NewJob()
	testkit.Must(t, rest.DecodeJob(file.JSON, &job))

	r := httptest.NewRequestWithContext(api.WithCaller(t.Context(), who), http.MethodPost, "/?edit=shop-db&etag=1-a", nil)
	return dashboard.New(e, nil).Review(r, job, strings.Contains(text, "\ncopies:"))
}

// fill sets v and everything in it to values that differ from each other.
func fill(v reflect.Value, n *int) {
	*n++
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				fill(field, n)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0), n)
		fill(v.Index(1), n)
	case reflect.Map:
		value := reflect.New(v.Type().Elem()).Elem()
		fill(value, n)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("no").Convert(v.Type().Key()), value)
	case reflect.String:
		v.SetString(fmt.Sprintf("0%d.10", *n))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Uint64:
		v.SetUint(uint64(*n))
	case reflect.Float64:
		v.SetFloat(1e-7)
	default:
		v.SetInt(int64(*n))
	}
}

func TestUnchangedTextChangesNothing(t *testing.T) {
	var full api.Job
	fill(reflect.ValueOf(&full).Elem(), new(int))

	for name, job := range map[string]api.Job{"every field is set": full.Spec(), "every field is zero": {}} {
		e := newEditable()
		e.job = job
		e.job.Name, e.job.ETag = "shop-db", "1-a"
		for _, query := range []string{"", "&values"} {
			got, err := e.review(t, admin, e.text(t, query))
			if got.Job != "" || !strings.Contains(string(got.HTML), "Nothing changes") || err != nil {
				t.Errorf("%s%s: got %s, %v, want no changes", name, query, got.HTML, err)
			}
		}
	}
}

func TestEditor(t *testing.T) {
	e := newEditable()
	lacks(t, e, "?edit=shop-db", "hunter", "sha256", "0123456789ab", "Compose", "stopped")
	shows(t, e, "?edit=shop-db&values", "PASSWORD: hunter2")
	for _, who := range []api.Token{reader, stranger} {
		page := viewOf(t, dashboard.New(e, nil), who, "?edit=shop-db&values")
		_, err := e.review(t, who, e.text(t, ""))
		if strings.Contains(page, "<textarea") || api.CodeOf(err) != api.Forbidden {
			t.Errorf("%s: got %v, want %s and no editor:\n%s", who.Role, err, api.Forbidden, page)
		}
	}

	e.job.Labels[api.LabelOrigin], e.job.Status.State = "n1:/srv/shop", api.JobStopped
	shows(t, e, "?edit=shop-db", "overwrites your edit", "The job is stopped.")
}

func TestReview(t *testing.T) {
	for name, c := range map[string]struct {
		edits []string       // pairs of old and new text
		want  func(*api.Job) // makes the same edit
		fault string
	}{
		"a new variable": {edits: []string{"\nenv:", "\nenv:\n  A: no"}, want: func(j *api.Job) { j.Env["A"] = "no" }},
		"another image":  {edits: []string{"db:1", "db:2"}, want: func(j *api.Job) { j.Image, j.Digest = "db:2", "" }},
		"no copies":      {edits: []string{"copies: 2", "copies: 0"}, want: func(j *api.Job) { j.Copies = 0 }},
		"swapped hooks": {
			edits: []string{"first", "second", "second", "first"},
			want:  func(j *api.Job) { j.PreStop[0], j.PreStop[1] = j.PreStop[1], j.PreStop[0] },
		},
		"a renamed variable":    {edits: []string{"PASSWORD", "SECRET"}, fault: "env/SECRET: has no stored value"},
		"an unknown hook":       {edits: []string{"first", "third"}, fault: "pre_stop/0/env/TOKEN: has no stored value"},
		"a damaged placeholder": {edits: []string{"PASSWORD: (hidden)", "PASSWORD: (hidden)x"}, fault: "env/PASSWORD: looks like a mistyped"},
		"another name":          {edits: []string{"name: shop-db", "name: db"}, fault: "cannot be renamed"},
		"omitted copies":        {edits: []string{"copies: 2", ""}, fault: "write copies: 2"},
		"an invalid value":      {edits: []string{"replicas: 1", "replicas: -1"}, fault: "replicas: "},
	} {
		e, want := newEditable(), newEditable().job
		e.job.Copies, want.Copies = 2, 2
		want = want.Spec() // with the failover time that copies imply
		review, err := e.review(t, owner, strings.NewReplacer(c.edits...).Replace(e.text(t, "")))
		if c.fault != "" {
			if err == nil || !strings.Contains(err.Error(), c.fault) {
				t.Errorf("%s: got %v, want %q", name, err, c.fault)
			}
			continue
		}
		testkit.Must(t, err)

		var got api.Job
		testkit.Must(t, json.Unmarshal([]byte(review.Job), &got))
		c.want(&want)
		if len(got.Differs(want)) > 0 || review.KeepDigest != (want.Digest != "") || strings.Contains(string(review.HTML), "hunter") {
			t.Errorf("%s: got %+v, want %+v and a preview without hidden values", name, review, want)
		}
	}
}

func TestReviewOfHooksWithOneCommand(t *testing.T) {
	e := newEditable()
	e.job.PreStop[1].Command = e.job.PreStop[0].Command
	text := e.text(t, "")

	review, err := e.review(t, owner, text)
	if err != nil || review.Job != "" {
		t.Errorf("unchanged: got %q and %v, want no change", review.Job, err)
	}

	const hook = "  - command: [first]\n    env:\n      TOKEN: (hidden)\n"
	_, err = e.review(t, owner, strings.Replace(text, hook, "", 1))
	if want := "pre_stop/0/env/TOKEN: has no stored value"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("without one of the hooks: got %v, want %q", err, want)
	}
}

func TestReviewAfterAnotherWrite(t *testing.T) {
	for name, c := range map[string]struct {
		schedule string
		write    func(*editable)
		conflict string
	}{
		"a new value":         {"", func(e *editable) { e.job.Env = map[string]string{"PASSWORD": "hunter5"} }, "<b>PASSWORD</b> (hidden)"},
		"a restart":           {"", func(*editable) {}, "stopped or restarted"},
		"a forgotten version": {"", func(e *editable) { e.earlier = api.Job{} }, "cannot list the changes"},
		"a scheduled run":     {"* * * * *", func(*editable) {}, ""},
		"a stopped schedule":  {"* * * * *", func(e *editable) { e.job.Status.State = api.JobStopped }, "stopped or restarted"},
		"another schedule":    {"* * * * *", func(e *editable) { e.job.Schedule = "0 3 * * *" }, "0 3 * * *"},
	} {
		e := newEditable()
		e.job.Schedule = c.schedule
		text := e.text(t, "")
		e.earlier = e.job
		e.job.ETag = "2-b"
		c.write(e)

		got, err := e.review(t, admin, text)
		if got.IsConflict != (c.conflict != "") || !strings.Contains(string(got.HTML), c.conflict) || got.ETag != "2-b" || err != nil {
			t.Errorf("%s: got %+v, %v, want the conflict %q", name, got, err, c.conflict)
		}
	}
}
