package redact

import (
	"regexp"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/mounterr"
	"github.com/exitae337/orchestergo/api/sanitize"
)

var filesImage = regexp.MustCompile(api.FilesImage + `[0-9a-f]{20}`)

// Message redacts an error message about a job, a task or an attempt, whose name may be empty.
func (r *Reader) Message(name, text string) string {
	job, _, _ := strings.Cut(name, ".")
	return r.message(subject{job: job}, text)
}

// message hides the output and the volume options that a text quotes.
func (r *Reader) message(of subject, text string) string {
	text = mounterr.WithoutOptions(text)
	if r.who.Role == api.AdminRole || !strings.Contains(text, ": ") {
		return text
	}

	if clean := sanitize.WithoutOutput(text); clean != text && !r.readsLogs(of) {
		text = clean
	}
	if clean := sanitize.WithoutVolumeMessage(text); clean != text && !r.owns(of) {
		text = clean
	}
	return text
}

// Uploads keys the names of the uploaded directories in a text, which are hashes of their files.
func (r *Reader) Uploads(text string) string {
	return filesImage.ReplaceAllStringFunc(text, func(name string) string {
		return api.FilesImage + r.hash("", strings.TrimPrefix(name, api.FilesImage))
	})
}

// Fault returns a redacted copy of an error about a job, a task or an attempt, whose name may be empty.
func (r *Reader) Fault(name string, stored *api.Error) *api.Error {
	e := *stored
	e.Detail = r.Message(name, e.Detail)
	e.Hint = r.Message(name, e.Hint)
	if e.Current != nil {
		e.Current = r.Apply(e.Current)
		e.Detail = strings.ReplaceAll(e.Detail, stored.Current.ETag, e.Current.ETag)
	}
	return &e
}

// LogLine redacts what orch itself says in a line of a log.
func (r *Reader) LogLine(l api.LogLine) api.LogLine {
	if l.Fault != nil {
		l.Fault = r.Fault(l.Task, l.Fault)
	}
	if l.Request != nil && l.Request.Reason != "" {
		request := *l.Request
		request.Reason = r.Message("", request.Reason) // it may be about the login service of another project
		l.Line = strings.ReplaceAll(l.Line, l.Request.Reason, request.Reason)
		l.Request = &request
	}
	return l
}
