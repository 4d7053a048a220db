package commands

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

var (
	// lineLabel matches what precedes the text of an indented line: the indentation, and any list marker or first column of a table.
	lineLabel = regexp.MustCompile(`^ +(- |\d\. |\S.*?  +)?`)
	// shellLine matches an indented command of orch, or one with orch among its arguments. In a table row, a gap precedes any "orch".
	shellLine = regexp.MustCompile(`^ +(\w\S* (\S+ )*\S*)?orch `)
	shellWord = regexp.MustCompile(`("[^"]*"|'[^']*'|\S)+`)
)

// wrapText reflows paragraphs, and indented lists and tables, to width. Other lines that are indented by two spaces are code.
func wrapText(text string, width int) []string {
	var items []string
	textColumn := -1 // of the previous line, if the next line can continue it
	for line := range strings.SplitSeq(strings.ReplaceAll(text, "\t", "  "), "\n") {
		words := strings.TrimLeft(line, " ")
		if words != "" && len(line)-len(words) == textColumn {
			items[len(items)-1] += " " + words
			continue
		}

		items = append(items, line)
		textColumn = len(lineLabel.FindString(line))
		if line == "" || textColumn == 2 {
			textColumn = -1
		}
	}

	var lines []string
	for _, item := range items {
		label := lineLabel.FindString(item)
		switch {
		case shellLine.MatchString(item):
			lines = append(lines, wrapExamples(item, width)...)
		case label == "  " || strings.Contains(item, " # "):
			lines = append(lines, item)
		default:
			lines = append(lines, fill(label, strings.Repeat(" ", len(label)), strings.Fields(item[len(label):]), width)...)
		}
	}
	return lines
}

// wrapExamples fits shell commands into width without changing their meaning. A comment that does not fit moves above its command, and
// a long command continues after a backslash.
func wrapExamples(script string, width int) []string {
	var lines []string
	for line := range strings.Lines(script) {
		line = strings.TrimSuffix(line, "\n")
		command, comment, hasComment := strings.Cut(line, "  # ")
		command = strings.TrimRight(command, " ")
		if hasComment && len(line) > width {
			line = command + "  # " + comment
		}
		if len(line) <= width {
			lines = append(lines, line)
			continue
		}

		if hasComment {
			lines = append(lines, fill("  # ", "  # ", strings.Fields(comment), width)...)
		}
		indent := strings.TrimSuffix(command, strings.TrimLeft(command, " "))
		parts := fill(indent, "    ", shellWord.FindAllString(command, -1), width-len(` \`))
		for i := range len(parts) - 1 {
			parts[i] += ` \`
		}
		lines = append(lines, parts...)
	}
	return lines
}

// fill arranges words in lines of at most width, but never splits a word. The first line starts with first, and the others with rest.
func fill(first, rest string, words []string, width int) []string {
	var lines []string
	line := first
	for i, word := range words {
		switch {
		case i == 0:
			line += word
		case utf8.RuneCountInString(line+" "+word) <= width:
			line += " " + word
		default:
			lines = append(lines, line)
			line = rest + word
		}
	}
	return append(lines, line)
}
