package output

import (
	"regexp"
	"strings"
)

// spacedWord matches a word with the spaces before it.
var spacedWord = regexp.MustCompile(` *[^ ]+`)

// Wrap breaks a line at spaces so that it fits into width, and indents the continuation by two spaces. A word that is too long stays
// whole. A width of 0 wraps nothing.
func Wrap(line string, width int) []string { return fill("", "  ", line, width) }

// WrapAfter is like [Wrap] for prefix followed by text, and aligns the continuation with the start of text.
func WrapAfter(prefix, text string, width int) []string {
	return fill(prefix, strings.Repeat(" ", TextWidth(prefix)), text, width)
}

// fill arranges the words of text in lines of at most width. The first line starts with first, and the others with rest.
func fill(first, rest, text string, width int) []string {
	if width == 0 {
		return []string{first + text}
	}

	var lines []string
	line := first
	for i, word := range spacedWord.FindAllString(text, -1) {
		if i == 0 || TextWidth(line+word) <= width {
			line += word
			continue
		}

		lines = append(lines, line)
		line = rest + strings.TrimLeft(word, " ")
	}
	return append(lines, line)
}
