package rig

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// HookPassword is the part of a receiver's URL that nobody may see.
const HookPassword = "hunter2"

// A HookMessage is the body of a message in the format json.
type HookMessage struct {
	Node, Message    string
	Firing, Resolved []api.Alert
	Test             bool
}

// A webhook is a receiver of messages and heartbeats.
type Webhook struct {
	MessageURL, HeartbeatURL string

	Mu       sync.Mutex // guards what follows
	Down     bool       // it refuses messages
	messages []HookMessage
	beats    int
}

// NewHookOn returns a receiver that serves l until the test ends.
func NewHookOn(t *testing.T, l net.Listener) *Webhook {
	h := &Webhook{}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.Mu.Lock()
		defer h.Mu.Unlock()
		var m HookMessage
		switch {
		case r.Method == http.MethodGet && r.URL.Path == "/beat/"+HookPassword:
			h.beats++
		case h.Down || r.URL.Path != "/"+HookPassword || json.NewDecoder(r.Body).Decode(&m) != nil:
			http.Error(w, r.URL.String(), http.StatusServiceUnavailable)
		default:
			t.Logf("the receiver gets:\n%s", m.Message)
			h.messages = append(h.messages, m)
		}
	})
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	h.MessageURL, h.HeartbeatURL = server.URL+"/"+HookPassword, server.URL+"/beat/"+HookPassword
	return h
}

func (h *Webhook) Got() (messages []HookMessage, beats int) {
	h.Mu.Lock()
	defer h.Mu.Unlock()
	return slices.Clone(h.messages), h.beats
}
