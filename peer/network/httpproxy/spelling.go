package httpproxy

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api/urlpath"
)

// maxDecodings is how often servers are assumed to decode a path once more.
const maxDecodings = 2

// isAmbiguous reports whether a task may take u for a path whose guards are not those of the chosen route. Tasks get a path as the client
// has spelled it, and differ in how they read it. So the proxy refuses such a path, and does not guess.
func (s *site) isAmbiguous(u *url.URL, chosen *route) bool {
	raw := rawPath(u)
	loose, ok := loosePath(u.Path)
	if !ok {
		return true
	}
	if len(s.routes) == 1 {
		return false
	}
	// A task that does not decode the path would not see the chosen route's.
	if prefix, _ := cutRaw(raw, len(chosen.Path)); prefix != chosen.Path && !strings.EqualFold(prefix, escapePath(chosen.Path)) {
		return true
	}
	// Where a parameter ends depends on what counts as a slash.
	if plain := decodeAgain(u.Path); strings.Contains(plain, ";") && strings.Count(plain, "/") != strings.Count(raw, "/") {
		return true
	}
	for _, r := range s.routes {
		if r.Guards.exist() && len(r.loose) > len(chosen.loose) && urlpath.IsBelow(loose, r.loose) {
			return true
		}
	}
	return false
}

// mayLeaveTarget reports whether r leads to a path of an outside server, and u may name one above that.
func (r *route) mayLeaveTarget(u *url.URL) bool {
	if r.To == nil || strings.Trim(r.To.Path, "/") == "" {
		return false
	}
	_, ok := loosePath(u.Path)
	return !ok
}

// loosePath returns a decoded path as the most lenient servers read it: in any case, without empty segments, and without parameters, dots
// and spaces at the ends of the others. It returns false if a segment may mean the parent directory. Browsers never send one.
func loosePath(path string) (_ string, ok bool) {
	var out strings.Builder
	for segment := range strings.SplitSeq(decodeAgain(path), "/") {
		if end := strings.IndexAny(segment, ";?#\x00"); end >= 0 {
			segment = segment[:end]
		}
		name := strings.TrimRight(strings.TrimSpace(segment), ". ")
		if name != "" {
			out.WriteString("/" + strings.ToLower(strings.ToUpper(name)))
		} else if strings.Contains(segment, "..") {
			return "", false
		}
	}
	return out.String(), true
}

// decodeAgain decodes the escapes that are left in a decoded path, and turns backslashes into slashes.
func decodeAgain(path string) string {
	for range maxDecodings {
		if strings.Contains(path, "%") {
			path = unescapeValid(path)
		}
	}
	return strings.ReplaceAll(path, `\`, "/")
}

// unescapeValid is like url.PathUnescape, but passes over malformed escapes.
func unescapeValid(path string) string {
	out := make([]byte, 0, len(path))
	for i := 0; i < len(path); i++ {
		c := path[i]
		if c == '%' && i+2 < len(path) {
			if n, err := strconv.ParseUint(path[i+1:i+3], 16, 8); err == nil {
				c = byte(n)
				i += 2
			}
		}
		out = append(out, c)
	}
	return string(out)
}

// rawPath returns the path of u with the escapes that the client has sent.
func rawPath(u *url.URL) string {
	if u.RawPath != "" {
		return escapeRest(u.RawPath)
	}
	return u.EscapedPath()
}

func escapePath(path string) string { return (&url.URL{Path: path}).EscapedPath() }

// cutRaw cuts a raw path after n decoded bytes.
func cutRaw(raw string, n int) (prefix, rest string) {
	at := 0
	for range n {
		if raw[at] == '%' {
			at += 2
		}
		at++
	}
	return raw[:at], raw[at:]
}

// withQuery returns a raw path with the query of u.
func withQuery(path string, u *url.URL) string {
	if u.RawQuery == "" {
		return path
	}
	return path + "?" + u.RawQuery
}

// canonicalHost returns the header Host with its name as DNS compares it, and with its port if that is valid.
func canonicalHost(host string) string {
	if port := portOf(host); port != "" {
		return hostName(host) + ":" + port
	}
	return hostName(host)
}

// hasMalformedPort reports whether anything but a port follows the name in the header Host. A task might find another name in that.
func hasMalformedPort(host string) bool {
	_, port, _ := strings.Cut(host, ":")
	return port != "" && validPort(port) == ""
}
