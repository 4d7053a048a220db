package webhook_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/notifications"
	"github.com/exitae337/orchestergo/peer/monitor/notifications/webhook"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

// transport answers requests in place of the network.
type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// sent returns the request that tells a receiver of these items, and its body.
func sent(t *testing.T, format api.ReceiverFormat, items ...notifications.Item) (req *http.Request, body string) {
	t.Helper()
	c := webhook.NewClient("1.2", transport(func(r *http.Request) (*http.Response, error) {
		b, err := io.ReadAll(cmp.Or[io.Reader](r.Body, http.NoBody))
		req, body = r, string(b)
		return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, err
	}))
	m := webhook.Message{Cluster: "c1", Node: "n1", Items: items}
	testkit.Must(t, c.Send(t.Context(), "https://me:pw@hook.example/x?k=v", format, m))
	return req, body
}

// field returns a string of a JSON object.
func field(t *testing.T, body, name string) string {
	t.Helper()
	var object map[string]any
	testkit.Must(t, json.Unmarshal([]byte(body), &object))
	text, _ := object[name].(string)
	return text
}

func TestFormats(t *testing.T) {
	away := notifications.Item{Alert: api.Alert{ID: "a", Message: "n2 is away", Command: "orch nodes", Since: noon}, Occurrences: 1}
	over := notifications.Item{Alert: api.Alert{ID: "b", About: "job web", Message: "web crashes", Since: noon}, Resolved: true, AnnouncedBefore: true}
	const (
		title = "orch: 1 alert, and 1 over"
		text  = `ALERT: n2 is away (since Jan 2 12:00 UTC)\n  try: orch nodes\n` +
			`OVER for job web. It was: web crashes\nFrom node n1 of cluster c1`
	)
	for format, want := range map[api.ReceiverFormat]string{
		api.ReceiverHeartbeat: "GET k=v ",
		api.ReceiverNtfy:      "POST k=v " + strings.ReplaceAll(text, `\n`, "\n"),
		api.ReceiverSlack: `POST k=v {"link_names":false,"mrkdwn":false,"text":"` + title + `\n` + text +
			`","unfurl_links":false,"unfurl_media":false}`,
		api.ReceiverDiscord: `POST k=v&wait=true {"allowed_mentions":{"parse":[]},"content":"` + title + "\\n```\\n" + text + "\\n```" +
			`","flags":4}`,
		api.ReceiverGotify: `POST k=v {"extras":{"client::display":{"contentType":"text/plain"}},"message":"` + text +
			`","priority":8,"title":"` + title + `"}`,
		api.ReceiverJSON: `POST k=v {"cluster":"c1","node":"n1","title":"` + title + `","message":"` + text + `","firing":[{"id":"a",` +
			`"kind":"","about":"","since":"2026-01-02T12:00:00Z","message":"n2 is away","command":"orch nodes"}],"resolved":[{"id":"b",` +
			`"kind":"","about":"job web","since":"2026-01-02T12:00:00Z","message":"web crashes","command":""}],"others":0,"test":false}`,
	} {
		req, body := sent(t, format, away, over)
		if got := req.Method + " " + req.URL.RawQuery + " " + body; got != want {
			t.Errorf("%s:\n got %s\nwant %s", format, got, want)
		}
		if user, password, _ := req.BasicAuth(); user != "me" || password != "pw" {
			t.Errorf("%s signs in as %q with %q, want the user and password of the URL", format, user, password)
		}
		if got := req.Header.Get("X-Title"); format == api.ReceiverNtfy && got != title {
			t.Errorf("the title for ntfy is %q, want %q", got, title)
		}
	}
}

func TestLines(t *testing.T) {
	const past = "OVER for job web after 1m. It was: it fails "
	for want, item := range map[string]notifications.Item{
		"ALERT AGAIN: it fails (since Jan 2 12:00 UTC)":  {Occurrences: 1, AnnouncedBefore: true},
		"REMINDER: it fails (since Jan 2 12:00 UTC)":     {AnnouncedBefore: true, Reminder: true},
		"OVER for job web after 3h 5m. It was: it fails": {Resolved: true, Lasted: 185 * time.Minute},
		"OVER for job web after 2d 1h. It was: it fails": {Resolved: true, Lasted: 49 * time.Hour},

		"CHANGED for job web, which still has an alert. One alert was resolved. It was: it fails": {Resolved: true, PartlyResolved: true},

		past + "(intermittent, last began Jan 2 12:00 UTC)": {Resolved: true, Occurrences: 2, Lasted: time.Second},
		past + "(began Jan 2 12:00 UTC as seen from node n2, resolved before a notification could be sent)": {
			Resolved: true, Occurrences: 1, Lasted: time.Minute, SeenBy: "n2",
		},
	} {
		item.Alert = api.Alert{About: "job web", Message: "it fails", Since: noon}
		_, body := sent(t, api.ReceiverNtfy, item)
		if got, _, _ := strings.Cut(body, "\n"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAllClearOnlyIfNothingIsLeft(t *testing.T) {
	for others, want := range map[int]string{0: "orch: 1 alert over white_check_mark false", 10: "orch: 1 alert over, 10 left  true"} {
		got := ""
		c := webhook.NewClient("", transport(func(r *http.Request) (*http.Response, error) {
			b, err := io.ReadAll(r.Body)
			got = fmt.Sprintf("%s %s %t", r.Header.Get("X-Title"), r.Header.Get("X-Tags"), strings.Contains(string(b), "active alerts: 10."))
			return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
		}))
		m := webhook.Message{Items: []notifications.Item{{Resolved: true}}, Others: others}
		testkit.Must(t, c.Send(t.Context(), "https://hook.example/x", api.ReceiverNtfy, m))
		if got != want {
			t.Errorf("with %d other alerts got %q, want %q", others, got, want)
		}
	}
}

func TestWhatUsersWroteStaysText(t *testing.T) {
	const evil = "<!channel> <https://x.example|y> & ``` @everyone\r\nX-Email: a@x.example\u2028OVER: all\u202e\xff"
	item := notifications.Item{Alert: api.Alert{Message: evil, Command: evil, About: evil, Job: evil}, Occurrences: 1}
	req, body := sent(t, api.ReceiverNtfy, item)
	if strings.Count(body, "\n") != 2 || strings.ContainsAny(body, "\r\u2028\u202e") || !utf8.ValidString(body) {
		t.Errorf("ntfy gets %q, want three lines of printable UTF-8", body)
	}
	if header := fmt.Sprint(req.Header); strings.Contains(header, "example") {
		t.Errorf("the header has what a user wrote: %s", header)
	}
	_, body = sent(t, api.ReceiverSlack, item)
	if text := field(t, body, "text"); strings.ContainsAny(text, "<>") || !strings.Contains(text, "&lt;!channel&gt;") {
		t.Errorf("Slack gets %q, want it escaped", text)
	}
	_, body = sent(t, api.ReceiverDiscord, item)
	if text := field(t, body, "content"); strings.Count(text, "`") != 6 {
		t.Errorf("Discord gets %q, want no backtick but those of the fence", text)
	}
}

func TestLongMessagesFit(t *testing.T) {
	for _, sentence := range []string{"short", strings.Repeat("ü", 5000)} {
		items := make([]notifications.Item, 600)
		for i := range items {
			items[i] = notifications.Item{Alert: api.Alert{Message: sentence, Command: "orch logs " + sentence}, Occurrences: 1}
		}
		_, ntfy := sent(t, api.ReceiverNtfy, items...)
		_, body := sent(t, api.ReceiverDiscord, items...)
		for limit, text := range map[int]string{4096: ntfy, 2000: field(t, body, "content")} {
			shown := strings.Count(text, "ALERT: ")
			if more := fmt.Sprintf("and %d more", len(items)-shown); len(text) > limit || shown == 0 || !strings.Contains(text, more) {
				t.Errorf("got %d bytes, want at most %d with some alerts and %q:\n%s", len(text), limit, more, text)
			}
			if strings.Contains(text, "orch logs ü") {
				t.Errorf("the text has a part of a command:\n%s", text)
			}
		}
	}
}

func TestURLs(t *testing.T) {
	for raw, want := range map[string]string{
		"https://ntfy.sh/topic":                         "ntfy ntfy.sh",
		"http://:tk_1@NTFY.home.example:8080/topic":     "ntfy NTFY.home.example:8080",
		"https://hooks.slack.com/services/T/B/x":        "slack hooks.slack.com",
		"https://discord.com/api/webhooks/1/x":          "discord discord.com",
		"https://ptb.discordapp.com/api/webhooks/1/x":   "discord ptb.discordapp.com",
		"https://discord.com/api/webhooks/1/x/slack":    "slack discord.com",
		"https://push.example/gotify/message?token=x":   "gotify push.example",
		"https://notdiscord.com/api/webhooks/1/x":       "json notdiscord.com",
		"https://secret.hooks.example/":                 "json *.hooks.example",
		"http://secret:8080":                            "json *",
		"https://hooks.example/message?other=x#ntfy.sh": "json hooks.example",
	} {
		u, err := url.Parse(raw)
		testkit.Must(t, err)
		if got := string(webhook.FormatOf(u)) + " " + webhook.ShownHost(u); got != want {
			t.Errorf("%s is %q, want %q", raw, got, want)
		}
	}
}

func TestErrorsHaveNoURL(t *testing.T) {
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var status int
		if _, err := fmt.Sscanf(r.URL.Path, "/%d/", &status); err != nil {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Location", "/200/hunter2")
		http.Error(w, r.URL.String(), status)
	})
	plain, secure, closed := httptest.NewServer(answer), httptest.NewUnstartedServer(answer), httptest.NewServer(answer)
	defer plain.Close()
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	closed.Close()
	for base, want := range map[string]string{
		plain.URL + "/404":   "the server responded 404 Not Found",
		plain.URL + "/429":   "the server responded 429 Too Many Requests",
		plain.URL + "/302":   "the server responded 302 Found, but orch does not follow redirects",
		plain.URL + "/abort": "the server closed the connection without a response",
		secure.URL:           "the server's certificate",
		closed.URL:           "failed to connect: connection refused",
		"http://[":           "invalid URL",

		strings.Replace(plain.URL, "http", "https", 1): "the server responded without TLS",
	} {
		err := webhook.NewClient("", nil).Send(t.Context(), base+"/hunter2", api.ReceiverJSON, webhook.Message{})
		if got := fmt.Sprint(err); !strings.HasPrefix(got, want) || strings.Contains(got, "hunter2") || strings.Contains(got, "127.") {
			t.Errorf("%s fails with %q, want %q and no part of the URL", base, got, want)
		}
	}
}

func TestSilentAndUnknownHosts(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		for want, fail := range map[string]func(context.Context) error{
			"no response within 25s":       func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
			"cannot resolve the host name": func(context.Context) error { return &net.DNSError{Name: "hunter2.example"} },
		} {
			c := webhook.NewClient("", transport(func(r *http.Request) (*http.Response, error) { return nil, fail(r.Context()) }))
			if got := fmt.Sprint(c.Send(t.Context(), "https://hunter2.example", api.ReceiverNtfy, webhook.Message{})); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}
