package reason

import "unicode/utf8"

// Shorten returns s, cut if necessary so that the result, with its ellipsis, has at most that many bytes. It does not split characters.
func Shorten(s string, most int) string {
	const more = "…"
	switch {
	case len(s) <= most:
		return s
	case most < len(more):
		return ""
	}
	return s[:wholeRunes(s, most-len(more))] + more
}

// Cut returns s, cut to n bytes and an ellipsis if it is longer. It does not split characters.
func Cut(s string, n int) string {
	if len(s) <= n {
		return s
	}
	return s[:wholeRunes(s, n)] + "…"
}

// wholeRunes returns the greatest length up to n at which s can be cut between two characters.
func wholeRunes(s string, n int) int {
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return n
}
