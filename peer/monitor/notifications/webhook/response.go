package webhook

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/retryafter"
)

const (
	maxResponse = 1 << 10   // how many bytes of a response are read
	gonePause   = time.Hour // between two calls of a webhook that was deleted; Discord bans addresses that keep calling one
)

// A FinalError is a failure after which no other node should try at once: it would get the same response, or repeat the message.
type FinalError struct {
	Rejected   bool          // the receiver objects to this message, and may take others
	Pause      time.Duration // for how long it wants no call; may be 0
	Unanswered bool          // it has not answered in time, and may have the message all the same
	text       string
}

func (e *FinalError) Error() string { return e.text }

// checkResponse returns nil if res says that the receiver has taken the message.
func checkResponse(res *http.Response, format api.ReceiverFormat) error {
	status := res.StatusCode
	answered := strings.TrimSpace(fmt.Sprintf("the server responded %d %s", status, http.StatusText(status)))
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxResponse)) // without the body, the status counts
	pause := pauseOf(res.Header, body)
	isChat := format == api.ReceiverDiscord || format == api.ReceiverSlack // they answer 404 for a deleted webhook or channel
	switch {
	case status/100 == 2:
		return checkPing(string(body))
	case status/100 == 3:
		return fmt.Errorf("%s, but orch does not follow redirects: add the target URL instead", answered)
	case status == http.StatusTooManyRequests, pause > 0:
		return &FinalError{text: answered, Pause: pause}
	case status == http.StatusBadRequest, status == http.StatusRequestEntityTooLarge, status == http.StatusUnprocessableEntity:
		return &FinalError{text: answered, Rejected: true}
	case status == http.StatusGone, status == http.StatusNotFound && isChat:
		return &FinalError{text: answered + ": remove the receiver, and add a webhook that exists", Pause: gonePause}
	case status == http.StatusNotFound && format == api.ReceiverHeartbeat: // calls of other nodes would exceed the rate of Healthchecks
		return &FinalError{text: answered}
	}
	return errors.New(answered)
}

// checkPing returns an error for the bodies with which Healthchecks ignores a call, although their status is 200.
func checkPing(body string) error {
	switch strings.TrimSpace(body) {
	case "OK (not found)":
		return &FinalError{text: "heartbeat check not found on the server: remove the receiver, and add the correct URL"}
	case "OK (rate limited)":
		return &FinalError{text: "the server ignored the request: rate limited"}
	}
	return nil
}

// pauseOf returns the pause that a response asks for in its header or, as Discord may, in its body. It returns 0 if there is none.
func pauseOf(header http.Header, body []byte) time.Duration {
	var limit struct {
		RetryAfter json.Number `json:"retry_after"`
	}
	_ = json.Unmarshal(body, &limit) // most bodies are something else
	return retryafter.Parse(cmp.Or(header.Get("Retry-After"), limit.RetryAfter.String()), time.Now())
}
