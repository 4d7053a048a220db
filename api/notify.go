package api

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// ReceiverFormat says what a receiver is sent.
type ReceiverFormat string

// The formats of receivers.
const (
	ReceiverNtfy      ReceiverFormat = "ntfy"      // text for a topic of ntfy
	ReceiverSlack     ReceiverFormat = "slack"     // a message for an incoming webhook of Slack
	ReceiverDiscord   ReceiverFormat = "discord"   // a message for a webhook of Discord
	ReceiverGotify    ReceiverFormat = "gotify"    // a message for an application of Gotify
	ReceiverJSON      ReceiverFormat = "json"      // the alerts as JSON, for programs
	ReceiverHeartbeat ReceiverFormat = "heartbeat" // no messages, but a GET each minute while a node lives and messages get out
)

// Limits of receivers.
const (
	MaxReceivers   = 16   // in a cluster
	MaxReceiverURL = 2048 // bytes
)

// A Receiver is a webhook that is told when alerts begin and end. The cluster never tells its URL, which works as a password.
type Receiver struct {
	Name      string         `json:"name"`
	Format    ReceiverFormat `json:"format"`
	Host      string         `json:"host"` // of its URL; without its first label if the URL has nothing but the host
	Off       bool           `json:"off"`  // it is sent nothing
	CreatedAt time.Time      `json:"created_at"`
	SentAt    *time.Time     `json:"sent_at,omitempty"` // when it last took a message; heartbeats do not count
	Sender    string         `json:"sender,omitempty"`  // the name of the node that last reached it, or tried to
	Waiting   int            `json:"waiting"`           // of how many alerts it has yet to be told
	// FailingSince is when the first of the attempts failed that have all failed since. Orch goes on trying.
	FailingSince *time.Time `json:"failing_since,omitempty"`
	Error        string     `json:"error,omitempty"` // why the last attempt failed, or why a heartbeat has stopped
	// ClusterName is what its messages call the cluster. Without one, they have the id.
	ClusterName string `json:"cluster_name,omitempty"`
}

// A ReceiverRequest adds a receiver.
type ReceiverRequest struct {
	URL    string         `json:"url"`              // http or https; a user and password in it are sent as basic authentication
	Name   string         `json:"name,omitempty"`   // "" is the format, with a number if that name is taken
	Format ReceiverFormat `json:"format,omitempty"` // "" is what the URL tells, or else json
	// ClusterName is what its messages call the cluster. "" keeps the name that the receiver has.
	ClusterName string `json:"cluster_name,omitempty"`
}

// Validate returns an Invalid error with all that is wrong with r. The error has no part of the URL.
func (r ReceiverRequest) Validate() error {
	var bad fieldErrors
	u, err := url.Parse(r.URL)
	switch {
	case len(r.URL) > MaxReceiverURL:
		bad.add("url", "has %d bytes (at most %d)", len(r.URL), MaxReceiverURL)
	case strings.ContainsFunc(r.URL, func(c rune) bool { return unicode.IsSpace(c) || !unicode.IsPrint(c) }):
		bad.add("url", "must be one line without spaces")
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		bad.add("url", "must be a URL that begins with https:// or http:// and a host")
	case u.Port() != "":
		if port, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || port == 0 {
			bad.add("url", "the port must be from 1 to 65535")
		}
	}
	const nameRule = "use up to 64 letters, digits, _ . or -, with a letter or digit at both ends"
	if r.Name != "" && !ValidReceiverName(r.Name) {
		bad.add("name", nameRule)
	}
	if r.ClusterName != "" && !ValidReceiverName(r.ClusterName) {
		bad.add("cluster_name", nameRule)
	}
	switch r.Format {
	case "", ReceiverNtfy, ReceiverSlack, ReceiverDiscord, ReceiverGotify, ReceiverJSON, ReceiverHeartbeat:
	default:
		bad.add("format", "must be ntfy, slack, discord, gotify, json or heartbeat")
	}
	return bad.invalid("the receiver is not valid")
}

// ValidReceiverName reports whether s can be the name of a receiver. The rules are those of secrets.
func ValidReceiverName(s string) bool { return ValidSecretName(s) }

// A ReceiverTest says what became of a test message.
type ReceiverTest struct {
	Name   string `json:"name"`             // of the receiver
	Sender string `json:"sender,omitempty"` // the name of the node from which the receiver took the message
	Error  string `json:"error,omitempty"`  // why it took it from none
}

// A Notifier is a Service that tells receivers of its alerts. Only admins may use it.
type Notifier interface {
	// Receivers lists the receivers by name.
	Receivers(ctx context.Context) ([]Receiver, error)
	// AddReceiver adds a receiver. If one has that URL already, and r names no other, that one is turned on and gets the format and
	// the cluster name that r has, if any. It fails with Invalid if the name is that of a receiver with another URL.
	AddReceiver(ctx context.Context, r ReceiverRequest) (Receiver, error)
	// RemoveReceiver removes a receiver and returns it, or fails with ReceiverNotFound.
	RemoveReceiver(ctx context.Context, name string) (Receiver, error)
	// SwitchReceiver turns a receiver on or off. Once on again, it is told what differs from what it was last told.
	SwitchReceiver(ctx context.Context, name string, on bool) (Receiver, error)
	// TestReceiver sends a receiver a test message at once, even if it is off. That the receiver refuses it is no error.
	TestReceiver(ctx context.Context, name string) (ReceiverTest, error)
}
