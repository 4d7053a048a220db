package requestlog

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/network/httpproxy"
)

const hexDigits = "0123456789ABCDEF"

// How many bytes of a text are logged.
const (
	maxMethod = 32
	maxText   = 256  // of a host, a user agent or a task
	maxLong   = 1024 // of a path, a query string or a reason
)

// wrongPassword is the reason that users' filters for fail2ban look for.
const wrongPassword = "wrong password"

const timeLayout = "2006-01-02T15:04:05.000Z07:00"

// An entry is the text of a line in the files, as JSON: a request without its time and node, or a gap. The line has the time in Unix ns.
type entry struct {
	*api.LoggedRequest
	Gap *gap `json:"gap,omitempty"`
}

// A gap counts requests that were not logged.
type gap struct {
	Requests int    `json:"requests"`
	Why      string `json:"why"` // for the last of them
}

func (g *gap) add(requests int, why string) {
	g.Requests += requests
	g.Why = why
}

// line returns what tells readers of a gap that has lasted until that time.
func (g *gap) line(node string, until time.Time) api.LogLine {
	fault := api.Errorf(api.Internal, "%d not logged before %s: %s", g.Requests, until.UTC().Format(time.RFC3339), g.Why)
	return api.LogLine{Node: node, Fault: fault}
}

// describe returns what is logged of a request.
func (s *settings) describe(r *http.Request, o httpproxy.Outcome) api.LoggedRequest {
	path, query, _ := strings.Cut(r.RequestURI, "?")
	if !strings.HasPrefix(path, "/") { // a whole URL can have a password
		path = r.URL.EscapedPath()
	}
	out := api.LoggedRequest{
		Method: word(r.Method, maxMethod), Scheme: "http", Host: word(r.Host, maxText), Path: word(path, maxLong), Protocol: r.Proto,
		UserAgent: printable(r.UserAgent(), maxText), Status: o.Status, Bytes: o.Bytes,
		Seconds: float64(time.Since(o.Began).Microseconds()) / 1e6,
		Project: s.projectOf(o.Job), Job: o.Job, Task: word(o.Task, maxText), Reason: printable(reasonOf(o), maxLong),
	}
	if o.Client.IsValid() {
		out.Client = o.Client.String()
	}
	if r.TLS != nil {
		out.Scheme = "https"
	}
	if s.mode == api.RequestLogWithQueries {
		out.Query = word(query, maxLong)
	}
	return out
}

func reasonOf(o httpproxy.Outcome) string {
	switch {
	case o.BadPassword:
		return wrongPassword
	case o.Err == nil:
		return o.Reason
	}
	return o.Reason + ": " + strings.ReplaceAll(o.Err.Error(), "\n", "; ")
}

// printable returns the first limit bytes of text, with %XX for each that is not printable ASCII.
func printable(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit] + "..."
	}
	unprintable := func(c rune) bool { return c < ' ' || c > '~' }
	if !strings.ContainsFunc(text, unprintable) {
		return text
	}
	var out []byte
	for _, c := range []byte(text) {
		if unprintable(rune(c)) {
			out = append(out, '%', hexDigits[c>>4], hexDigits[c&15])
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}

// word is printable for a field of a line. It escapes spaces too, so that no client can shift the fields.
func word(text string, limit int) string {
	return strings.ReplaceAll(printable(text, limit), " ", "%20")
}

// format returns the line of text for r. Programs read it, so the fields keep their order, and only the last has spaces.
func format(r *api.LoggedRequest) string {
	url := r.Scheme + "://" + r.Host + r.Path
	if r.Query != "" {
		url += "?" + r.Query
	}
	line := fmt.Sprintf("%s %s %d %s %s %.3fs %dB %s %s", r.Time.Format(timeLayout), cmp.Or(r.Client, "-"), r.Status, r.Method, url,
		r.Seconds, r.Bytes, word(r.Node, maxText), cmp.Or(r.Task, "-"))
	if r.Reason != "" {
		line += " " + r.Reason
	}
	return line
}
