package api

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// ReceiverFormat is the format of the notifications sent to a receiver.
type ReceiverFormat string

// The formats of receivers.
const (
	ReceiverNtfy      ReceiverFormat = "ntfy"      // text for an ntfy topic
	ReceiverSlack     ReceiverFormat = "slack"     // a message for a Slack incoming webhook
	ReceiverDiscord   ReceiverFormat = "discord"   // a message for a Discord webhook
	ReceiverGotify    ReceiverFormat = "gotify"    // a message for a Gotify application
	ReceiverJSON      ReceiverFormat = "json"      // the alerts as JSON
	ReceiverHeartbeat ReceiverFormat = "heartbeat" // only a GET request every minute, while a node is up and notifications are delivered
)

// Limits of receivers.
const (
	MaxReceivers   = 16   // in a cluster
	MaxReceiverURL = 2048 // bytes
)

// A Receiver is a webhook that is notified when alerts are raised and resolved. Its URL is a credential, so the API never returns it.
type Receiver struct {
	Name      string         `json:"name"`
	Format    ReceiverFormat `json:"format"`
	Host      string         `json:"host"` // the URL's host; the first DNS label is hidden if the URL is only a host
	Off       bool           `json:"off"`  // whether the receiver is disabled
	CreatedAt time.Time      `json:"created_at"`
	SentAt    *time.Time     `json:"sent_at,omitempty"` // when a message was last delivered, excluding heartbeats
	Sender    string         `json:"sender,omitempty"`  // the name of the node that made the last delivery attempt
	Waiting   int            `json:"waiting"`           // the number of alerts waiting to be delivered
	// FailingSince is when the current series of delivery failures began. Orch keeps retrying.
	FailingSince *time.Time `json:"failing_since,omitempty"`
	Error        string     `json:"error,omitempty"` // why the last attempt failed, or why a heartbeat has stopped
	// ClusterName is the cluster name shown in messages. If it is empty, messages show the cluster ID.
	ClusterName string `json:"cluster_name,omitempty"`
}

// A ReceiverRequest adds a receiver.
type ReceiverRequest struct {
	URL    string         `json:"url"`              // an HTTP or HTTPS URL; credentials in it are sent as basic authentication
	Name   string         `json:"name,omitempty"`   // defaults to the format name, with a number appended if that is taken
	Format ReceiverFormat `json:"format,omitempty"` // detected from the URL by default, falling back to json
	// ClusterName is the cluster name shown in messages. An empty value keeps the receiver's current setting.
	ClusterName string `json:"cluster_name,omitempty"`
}

// Validate returns an Invalid error that lists every problem in r, or nil. The error never includes any part of the URL.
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

// ValidReceiverName reports whether s is a valid receiver name. The rules are the same as for secret names.
func ValidReceiverName(s string) bool { return ValidSecretName(s) }

// A ReceiverTest is the result of sending a test message.
type ReceiverTest struct {
	Name   string `json:"name"`             // the name of the receiver
	Sender string `json:"sender,omitempty"` // the name of the node that delivered the message
	Error  string `json:"error,omitempty"`  // why no node could deliver the message
}

// A Notifier is a Service that sends alerts to receivers. It requires the admin role.
type Notifier interface {
	// Receivers lists the receivers by name.
	Receivers(ctx context.Context) ([]Receiver, error)
	// AddReceiver adds a receiver. If a receiver with the same URL exists and r does not specify a different name, that receiver is enabled
	// and updated with any format and cluster name in r. It fails with Invalid if a receiver with another URL has the name.
	AddReceiver(ctx context.Context, r ReceiverRequest) (Receiver, error)
	// RemoveReceiver removes a receiver and returns it, or fails with ReceiverNotFound.
	RemoveReceiver(ctx context.Context, name string) (Receiver, error)
	// SwitchReceiver enables or disables a receiver. A re-enabled receiver is sent the changes since its last notification.
	SwitchReceiver(ctx context.Context, name string, on bool) (Receiver, error)
	// TestReceiver sends a test message immediately, even to a disabled receiver. A failed delivery is reported in the result, not as an
	// error.
	TestReceiver(ctx context.Context, name string) (ReceiverTest, error)
}
