package redact

import (
	"regexp"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/mounterr"
)

// Nodes store a failure as a sentence, which other sentences quote and cut. Only the words before a quotation mark it, and nothing marks
// its end, so the rest of the text is hidden. These patterns must keep the wordings of all releases.
var (
	// beforeOutput precedes the output of a health check or a hook.
	beforeOutput = regexp.MustCompile(`(^|[^\w.-])(unhealthy|not healthy within its start timeout|` +
		`post_start (has )?failed(: \S+ exited with code \d+)?): `)

	// beforeOptions precedes the message of a volume driver, which may quote any option in any form.
	beforeOptions = regexp.MustCompile(`(mounting volume[^:]*|failed to (mount local|populate) volume|network volume address|` +
		`mount device url|VolumeDriver\.\w+|(^|: )create [\w.-]+|running volume create option): `)
)

// mountCause matches the usual causes of a failed mount, which reveal no option.
var mountCause = regexp.MustCompile(`: (permission denied|operation not (permitted|supported)|invalid argument|no route to host|` +
	`no such (device|host|file or directory)|connection (refused|timed out)|host is down|network is unreachable|no space left on device)`)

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

	if at := beforeOutput.FindStringIndex(text); at != nil && !r.readsLogs(of) {
		text = text[:at[1]] + api.Hidden
	}
	if at := beforeOptions.FindStringIndex(text); at != nil && !r.owns(of) {
		text = text[:at[1]] + api.Hidden + mountCause.FindString(text[at[0]:])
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
		e.Current = Apply(r, e.Current)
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
