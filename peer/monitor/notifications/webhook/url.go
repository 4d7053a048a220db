// Package webhook turns a message about alerts into the HTTP request that a service understands, and sends it.
//
// The URL of a webhook works as a password. No error of this package has a part of it, nor of a response, which may repeat it.
package webhook

import (
	"net/url"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// FormatOf returns the format that a URL tells, or JSON.
func FormatOf(u *url.URL) api.ReceiverFormat {
	host := strings.ToLower(u.Hostname())
	path := strings.TrimSuffix(u.Path, "/")
	discord := isDiscord(u)
	switch {
	case host == "hooks.slack.com", host == "hooks.slack-gov.com", discord && strings.HasSuffix(path, "/slack"):
		return api.ReceiverSlack
	case discord:
		return api.ReceiverDiscord
	case strings.HasSuffix(path, "/message") && u.Query().Has("token"):
		return api.ReceiverGotify
	case strings.HasPrefix(host, "ntfy."):
		return api.ReceiverNtfy
	}
	return api.ReceiverJSON
}

func isDiscord(u *url.URL) bool {
	host := "." + strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	return strings.HasSuffix(host, ".discord.com") || strings.HasSuffix(host, ".discordapp.com")
}

// Native returns the URL and the format with which a receiver is called. These are the given ones, except that a webhook of Discord gets
// Discord's own format: where it imitates Slack, it takes only half of Slack's text, and where it imitates GitHub, none.
func Native(rawURL string, format api.ReceiverFormat) (string, api.ReceiverFormat) {
	u, err := url.Parse(rawURL)
	if err != nil || !isDiscord(u) || format == api.ReceiverHeartbeat {
		return rawURL, format
	}
	for _, suffix := range []string{"/", "/slack", "/github"} {
		u.Path = strings.TrimSuffix(u.Path, suffix)
	}
	return u.String(), api.ReceiverDiscord
}

// ShownHost returns what users may see of a URL: its host. If the URL has nothing else, the first label of the host is left out,
// since that is where such services put the secret.
func ShownHost(u *url.URL) string {
	if strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil {
		return u.Host
	}
	if _, rest, ok := strings.Cut(u.Host, "."); ok {
		return "*." + rest
	}
	return "*"
}
