package reason

import "unicode/utf8"

// Shorten truncates a string to at most maxBytes, including the ellipsis that it adds. It does not split characters.
func Shorten(s string, maxBytes int) string {
	const ellipsis = "…"
	switch {
	case len(s) <= maxBytes:
		return s
	case maxBytes < len(ellipsis):
		return ""
	}
	return s[:wholeRunes(s, maxBytes-len(ellipsis))] + ellipsis
}

// Cut truncates a string that is longer than n bytes, and appends an ellipsis beyond that limit. It does not split characters.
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
