package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// Limits of a text, in bytes.
const (
	maxText        = 3900 // ntfy makes an attachment of more than 4,096 bytes, and Slack asks for at most 4,000 characters
	maxDiscordText = 1900 // Discord refuses more than 2,000 characters, title and fence included
)

// discordSuppressEmbeds is the flag of a message whose links get no preview.
const discordSuppressEmbeds = 1 << 2

// slackEscaper escapes the characters with which Slack writes mentions and links.
var slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// jsonBody is the body of the format json. Its lists are never null.
type jsonBody struct {
	Cluster     string      `json:"cluster"`
	ClusterName string      `json:"cluster_name,omitempty"`
	Node        string      `json:"node"`
	Title       string      `json:"title"`
	Message     string      `json:"message"`
	Firing      []api.Alert `json:"firing"`
	Resolved    []api.Alert `json:"resolved"`
	Others      int         `json:"others"`
	Test        bool        `json:"test"`
}

// newRequest returns the request that tells the receiver at rawURL of m.
func newRequest(ctx context.Context, rawURL string, format api.ReceiverFormat, m Message) (*http.Request, error) {
	method, header := http.MethodPost, http.Header{"Content-Type": {"application/json"}}
	var body []byte
	switch format {
	case api.ReceiverHeartbeat:
		method, header = http.MethodGet, http.Header{}
	case api.ReceiverNtfy:
		body = []byte(m.text(maxText))
		header = http.Header{"Content-Type": {"text/plain; charset=utf-8"}, "X-Title": {m.title()}}
		if m.lasting()+m.Others == 0 {
			header.Set("X-Tags", "white_check_mark")
		} else if m.lasting() > 0 {
			header.Set("X-Tags", "warning")
			header.Set("X-Priority", "high")
		}
	default:
		v := jsonValue(format, m)
		if v == nil {
			return nil, errors.New("this version of orch does not support the receiver's format: upgrade the node")
		}
		var err error
		body, err = json.Marshal(v)
		if err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, rawURL, bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("invalid URL: remove the receiver, and add it again")
	}
	req.Header = header
	if q := req.URL.Query(); format == api.ReceiverDiscord {
		q.Set("wait", "true") // otherwise Discord answers before it has stored the message
		req.URL.RawQuery = q.Encode()
	}
	return req, nil
}

// jsonValue returns the body of m for a format that has JSON, or nil if it does not know the format.
func jsonValue(format api.ReceiverFormat, m Message) any {
	type object = map[string]any
	switch format {
	case api.ReceiverSlack:
		text := m.title() + "\n" + m.escapedText(maxText, slackEscaper)
		return object{"text": text, "mrkdwn": false, "link_names": false, "unfurl_links": false, "unfurl_media": false}
	case api.ReceiverDiscord: // it has no plain text, but shows a fenced block as it is
		content := m.title() + "\n```\n" + strings.ReplaceAll(m.text(maxDiscordText), "`", "'") + "\n```"
		return object{"content": content, "allowed_mentions": object{"parse": []string{}}, "flags": discordSuppressEmbeds}
	case api.ReceiverGotify:
		priority := 4
		if m.lasting() > 0 {
			priority = 8
		}
		plain := object{"client::display": object{"contentType": "text/plain"}}
		return object{"title": m.title(), "message": m.text(maxText), "priority": priority, "extras": plain}
	case api.ReceiverJSON:
		b := jsonBody{
			Cluster: m.Cluster, ClusterName: m.ClusterName, Node: m.Node, Title: m.title(), Message: m.text(maxText),
			Firing: []api.Alert{}, Resolved: []api.Alert{}, Others: m.Others, Test: len(m.Items) == 0,
		}
		for _, item := range m.Items {
			if item.Resolved {
				b.Resolved = append(b.Resolved, item.Alert)
			} else {
				b.Firing = append(b.Firing, item.Alert)
			}
		}
		return b
	}
	return nil
}
