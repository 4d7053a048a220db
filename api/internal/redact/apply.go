package redact

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// Apply returns a copy of a response as the reader may see it.
func (r *Reader) Apply[T any](response T) T {
	r.walk(reflect.ValueOf(&response).Elem(), subject{})
	return response
}

// walk redacts an addressable value. It first copies whatever the value points to, since the node may share that.
func (r *Reader) walk(v reflect.Value, of subject) {
	switch kind := v.Kind(); {
	case !v.CanSet():
	case kind == reflect.Struct:
		r.walkStruct(v, of)
	case v.IsZero():
	case kind == reflect.String:
		text := r.message(of, v.String())
		if strings.Contains(text, api.FilesImage) && !r.owns(of) {
			text = r.Uploads(text)
		}
		v.SetString(text)
	case kind == reflect.Pointer:
		v.Set(r.redactedCopy(v.Elem(), of).Addr())
	case kind == reflect.Interface:
		v.Set(r.redactedCopy(v.Elem(), of))
	case kind == reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		for i := range v.Len() {
			r.walk(v.Index(i), of)
		}
	case kind == reflect.Map:
		entries := reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() {
			entries.SetMapIndex(key, r.redactedCopy(value, of))
		}
		v.Set(entries)
	}
}

func (r *Reader) redactedCopy(v reflect.Value, of subject) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	r.walk(out, of)
	return out
}

// walkStruct applies the rule for the type of a struct, and then walks its fields.
func (r *Reader) walkStruct(v reflect.Value, of subject) {
	pointer := v.Addr().Interface()
	of = cmp.Or(subjectOf(pointer), of)

	switch p := pointer.(type) {
	case *api.Job:
		r.job(p, of)
		return
	case *api.ImageLoad:
		return // it repeats the request
	case *api.ProjectRelease:
		r.walk(reflect.ValueOf(&p.Services).Elem(), of) // only the route knows whose images are missing
		return
	}

	r.redactFields(pointer, of)

	count := v.NumField() // Value.Fields is slower, since it also describes each field
	for i := range count {
		r.walk(v.Field(i), of)
	}
}

// redactFields handles the fields of a struct that hold a hash, output or options without any words that mark them.
func (r *Reader) redactFields(pointer any, of subject) {
	switch p := pointer.(type) {
	case *api.Task:
		p.TemplateHash = r.hash(of.job, p.TemplateHash)
		if p.HealthReport != "" && !r.readsLogs(of) {
			p.HealthReport = api.Hidden
		}
	case *api.Copy:
		p.TemplateHash = r.hash(of.job, p.TemplateHash)
	case *api.VersionStats:
		p.TemplateHash = r.hash(p.Job, p.TemplateHash)
	case *api.Container:
		p.Hash = r.hash(p.Job, p.Hash)
	case *api.Event:
		attempt, _, hasOutput := strings.Cut(p.Message, ": ")
		if hasOutput && (p.Type == api.EventTaskUnhealthy || p.Type == api.EventTaskHealthy) && !r.readsLogs(of) {
			p.Message = attempt + ": " + api.Hidden
		}
	case *api.NodeImage:
		isOwn := func(job string) bool { return r.owns(subject{job: job}) }
		if api.IsFilesImage(p.Repository+":"+p.Tag) && !slices.ContainsFunc(p.Jobs, isOwn) {
			p.Tag = r.hash("", p.Tag)
		}
	case *api.ComposeContainer:
		if !r.owns(of) {
			p.Volumes = api.ShowVolumes(p.Volumes)
		}
	}
}

// job redacts a job. Its owner gets the specification exactly as stored, so that writing it back changes nothing.
func (r *Reader) job(j *api.Job, of subject) {
	j.Template = r.hash(j.Name, j.Template)
	for _, part := range []any{&j.Status, &j.RolledBack, &j.Plan, &j.Warnings} {
		r.walk(reflect.ValueOf(part).Elem(), of)
	}
	if r.who.Has(*j) {
		return
	}

	j.ETag = r.ETag(*j)
	j.Labels = r.Labels(*j)
	j.Image = r.Uploads(j.Image)
	r.walk(reflect.ValueOf(&j.Volumes).Elem(), of)
	if !r.KeepValues {
		*j = r.who.Show(*j)
	}
}

// subjectOf returns what a struct is about, or the zero subject if it does not say.
func subjectOf(pointer any) subject {
	switch p := pointer.(type) {
	case *api.Job:
		return subject{job: p.Name, project: cmp.Or(p.Project(), api.DefaultProject)}
	case *api.Explanation:
		return subjectOf(&p.Job)
	case *api.Generation:
		return subjectOfID(p.ID)
	case *api.Task:
		return subject{job: p.Job, life: p.Life}
	case *api.Event:
		return subject{job: p.Job, life: p.Life}
	case *api.Sheet:
		return subject{job: p.Job, life: p.Life}
	case *api.Container:
		return subject{job: p.Job, life: p.Life}
	case *api.Alert:
		return subject{job: p.Job}
	case *api.NamedService:
		return subject{job: p.Job}
	case *api.MissingImage:
		return subject{job: p.Job}
	case *api.TaskFate:
		return subject{job: p.Job}
	case *api.JobImage:
		return subject{job: p.Job}
	case *api.TaskMove:
		return subject{job: p.Job}
	}
	return subject{}
}

// subjectOfID parses the ID of a job, which is NAME-LIFE.
func subjectOfID(id string) subject {
	job, digits, found := strings.CutLast(id, "-")
	life, err := strconv.ParseInt(digits, 10, 64)
	if !found || err != nil {
		return subject{}
	}
	return subject{job: job, life: life}
}
