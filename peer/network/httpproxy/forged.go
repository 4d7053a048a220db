package httpproxy

import (
	"net/http"
	"slices"
	"strings"
)

// A distrust says what is not taken from clients because of guards. It holds for all routes of a site or job with a guard, since a task
// cannot tell by which route a request has come.
type distrust struct {
	nearGuard bool     // nothing may name another path or host
	nearLogin bool     // no header may name a user
	listed    []string // see Login.Headers
}

// distrustOf returns what follows from the guards of one route.
func distrustOf(g Guards) distrust {
	if g.Login == nil {
		return distrust{nearGuard: g.exist()}
	}
	return distrust{nearGuard: true, nearLogin: true, listed: g.Login.Headers}
}

func (d distrust) and(other distrust) distrust {
	listed := slices.Concat(d.listed, other.listed)
	slices.Sort(listed)
	return distrust{d.nearGuard || other.nearGuard, d.nearLogin || other.nearLogin, slices.Compact(listed)}
}

// deleteForged deletes from h the headers with which a client could pass for somebody else, or get another path than it has asked for.
func (d distrust) deleteForged(h http.Header) {
	if !d.nearGuard {
		return
	}
	for key := range h {
		switch looseKey(key) {
		case "authorization", "cookie": // whoever reads these checks them
		case "x-original-url", "x-original-uri", "x-original-method", "x-rewrite-url", "x-authelia-url":
			delete(h, key)
		default:
			if d.nearLogin && isIdentity(key, d.listed) {
				delete(h, key)
			}
		}
	}
}

// isIdentity reports whether a header is listed, or is one by which Authelia, authentik or oauth2-proxy say who a user is.
func isIdentity(key string, listed []string) bool {
	key = looseKey(key)
	switch key {
	case "remote-user", "remote-groups", "remote-name", "remote-email":
		return true
	}
	if strings.HasPrefix(key, "x-authentik-") || strings.HasPrefix(key, "x-auth-request-") {
		return key != "x-authentik-csrf" // the pages of authentik send it
	}
	return slices.ContainsFunc(listed, func(name string) bool { return looseKey(name) == key })
}

// looseKey returns the name of a header in lower case, with a hyphen for all punctuation. Servers that turn headers into variables, as for
// PHP, do not tell these spellings apart.
func looseKey(key string) string {
	return strings.Map(func(c rune) rune {
		if 'a' <= c && c <= 'z' || '0' <= c && c <= '9' {
			return c
		}
		return '-'
	}, strings.ToLower(key))
}
