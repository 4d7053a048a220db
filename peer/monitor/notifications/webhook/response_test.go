package webhook_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/notifications"
	"github.com/exitae337/orchestergo/peer/monitor/notifications/webhook"
)

func TestResponses(t *testing.T) {
	for _, tt := range []struct {
		format                 api.ReceiverFormat
		status                 int
		retryAfter, body, want string
	}{
		{api.ReceiverHeartbeat, 200, "", "OK", "taken"},
		{api.ReceiverHeartbeat, 200, "", "OK (not found)\n", "pause 0s"},
		{api.ReceiverHeartbeat, 200, "", "OK (rate limited)", "pause 0s"},
		{api.ReceiverHeartbeat, 404, "", "not found", "pause 0s"},
		{api.ReceiverNtfy, 200, "", `{"message":"OK (not found)"}`, "taken"},
		{api.ReceiverNtfy, 429, "", "", "pause 0s"},
		{api.ReceiverSlack, 429, "30", "", "pause 30s"},
		{api.ReceiverSlack, 410, "", "", "pause 1h0m0s"},
		{api.ReceiverSlack, 404, "", "channel_not_found", "pause 1h0m0s"},
		{api.ReceiverDiscord, 429, "", `{"retry_after":64.5}`, "pause 1m4.5s"},
		{api.ReceiverDiscord, 404, "", "", "pause 1h0m0s"},
		{api.ReceiverDiscord, 400, "", "", "rejected"},
		{api.ReceiverJSON, 413, "", "", "rejected"},
		{api.ReceiverJSON, 503, "120", "", "pause 2m0s"},
		{api.ReceiverJSON, 503, "soon", "", "failed"},
	} {
		c := webhook.NewClient("", transport(func(*http.Request) (*http.Response, error) {
			header := http.Header{"Retry-After": {tt.retryAfter}}
			return &http.Response{StatusCode: tt.status, Header: header, Body: io.NopCloser(strings.NewReader(tt.body))}, nil
		}))
		err := c.Send(t.Context(), "https://hook.example/x", tt.format, webhook.Message{})
		got := "taken"
		switch final, ok := errors.AsType[*webhook.FinalError](err); {
		case ok && final.Rejected:
			got = "rejected"
		case ok:
			got = fmt.Sprint("pause ", final.Pause)
		case err != nil:
			got = "failed"
		}
		if got != tt.want {
			t.Errorf("%+v: got %s (%v)", tt, got, err)
		}
	}
}

// manyAlerts are more than any text has room for.
var manyAlerts = slices.Repeat([]notifications.Item{{Alert: api.Alert{Message: strings.Repeat("<a> && ", 30)}, Occurrences: 1}}, 22)

func TestDiscordGetsItsOwnFormat(t *testing.T) {
	const hook = "https://discord.com/api/webhooks/1/x"
	for suffix, format := range map[string]api.ReceiverFormat{
		"/slack": api.ReceiverSlack, "/slack/": api.ReceiverDiscord, "/github": api.ReceiverDiscord, "": api.ReceiverSlack,
	} {
		var called, content string
		c := webhook.NewClient("", transport(func(r *http.Request) (*http.Response, error) {
			body, err := io.ReadAll(r.Body)
			called = r.URL.String()
			content = field(t, string(body), "content")
			return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
		}))
		testkit.Must(t, c.Send(t.Context(), hook+suffix+"?thread_id=7", format, webhook.Message{Items: manyAlerts}))
		if want := hook + "?thread_id=7&wait=true"; called != want || content == "" || len(content) > 2000 {
			t.Errorf("%q as %s: %s got %d bytes, want that %s gets 1 to 2000", suffix, format, called, len(content), want)
		}
	}
}

func TestSlackTextFitsWithItsEscapes(t *testing.T) {
	_, body := sent(t, api.ReceiverSlack, manyAlerts...)
	if text := field(t, body, "text"); len(text) > 4000 || !strings.Contains(text, "ALERT") {
		t.Errorf("got %d bytes, want some alerts in at most 4000", len(text))
	}
}
