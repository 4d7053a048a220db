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
	host, path := strings.ToLower(u.Hostname()), strings.TrimSuffix(u.Path, "/")
	within := func(domain string) bool { return host == domain || strings.HasSuffix(host, "."+domain) }
	discord := within("discord.com") || within("discordapp.com")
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
