package output

import (
	"io"
	"regexp"
	"slices"
	"strings"
)

// Prose writes text, whose lines have no control characters, to w in a single write. On a terminal it wraps the
// lines as [Wrap] does. A writer that changes the text on its way to the terminal needs a method WriteProse, so that the text is
// wrapped after the change.
func Prose(w io.Writer, text string) error {
	if filter, ok := w.(interface{ WriteProse(string) error }); ok {
		return filter.WriteProse(text)
	}

	width := Width(w)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = strings.Join(Wrap(line, width), "\n")
	}
	_, err := io.WriteString(w, strings.Join(lines, "\n"))
	return err
}

// label matches the start of a line whose text is aligned after a short word, as in "Nodes  2 ready".
var label = regexp.MustCompile(`^ *\S{1,10}  +`)

// Wrap breaks a line between words so that it fits into width, and indents the continuation. It never breaks a word or a command, so
// that they can be copied. It does not wrap an indented command, a line that is indented by four spaces, or a task's output after "| ".
// A width of 0 wraps nothing.
func Wrap(line string, width int) []string {
	text := strings.TrimLeft(line, " ")
	indent := line[:len(line)-len(text)]
	isCode := len(indent) >= 4 || indent != "" && (commandStart.MatchString(text) || strings.HasPrefix(text, "| "))
	if width == 0 || TextWidth(line) <= width || isCode {
		return []string{line}
	}

	if prefix := label.FindString(line); prefix != "" {
		return WrapAfter(prefix, line[len(prefix):], width)
	}
	return fill(indent, indent+"  ", words(text), width)
}

// WrapAfter is like [Wrap] for prefix followed by text, and aligns the continuation with the start of text.
func WrapAfter(prefix, text string, width int) []string {
	if width == 0 {
		return []string{prefix + text}
	}
	return fill(prefix, strings.Repeat(" ", TextWidth(prefix)), words(text), width)
}

// fill arranges words in lines of at most width. The first line starts with first, and the others with rest. Each word brings the
// spaces before it, which are dropped at the start of a line.
func fill(first, rest string, words []string, width int) []string {
	var lines []string
	line := first
	for i, word := range words {
		if i == 0 || TextWidth(line+word) <= width {
			line += word
			continue
		}

		lines = append(lines, line)
		word = strings.TrimLeft(word, " ")
		line = rest + word
		if TextWidth(line) > width { // a long command may still fit with less indentation
			line = strings.Repeat(" ", max(0, width-TextWidth(word))) + word
		}
	}
	return append(lines, line)
}

// subcommands tells a command from a sentence about orch, such as "orch ignores this key".
const subcommands = "address|api-token|apply|check|cluster|completion|compose|context|cp|deploy|domain|events|exec|explain|help|" +
	"history|image|images|inspect|install|job|jobs|join|lab|leave|login|logout|logs|move|network|node|nodes|notify|port-forward|" +
	"projects|promote|ps|rebalance|recover|restart|rm|rollback|run|scale|scenario|secret|services|simulate|start|stats|status|" +
	"stop|systemd|token|ui|uninstall|update|upgrade|version|volume|wait"

var (
	// commandStart matches text that begins with a shell command.
	commandStart = regexp.MustCompile(`^\(?(sudo )?(orch (-|(` + subcommands + `)\b)|` +
		`docker (build|compose|cp|image|ps|pull|rm|run|save|start|stop|volume)\b|(systemctl|journalctl) |ssh \S+@|export \w+=|eval ")`)

	plainWord = regexp.MustCompile(`^ *(-[-a-z]+ [A-Z]{2})?[^ ]+`) // with the flag before a placeholder, as in "--name NAME"
	shellWord = regexp.MustCompile(`^ *("[^"]*"|'[^']*'|[^ ])+`)

	// connectives are words with which a sentence continues after a command.
	connectives = strings.Fields("· again and first for if in instead is or shows then to with")
)

// words splits text at the places where a line may break. A command counts as one word. Each word keeps the spaces before it.
func words(text string) []string {
	var all []string
	for rest := text; rest != ""; {
		word := plainWord.FindString(rest)
		if word == "" { // a prompt ends with a space
			return append(all, rest)
		}

		followsRun := len(all) > 0 && all[len(all)-1] == " run:"
		if followsRun || commandStart.MatchString(strings.TrimLeft(rest, " ")) {
			word = leadingCommand(rest)
		}
		all = append(all, word)
		rest = rest[len(word):]
	}
	return all
}

// leadingCommand returns the command with which text begins, including the punctuation that ends it.
func leadingCommand(text string) string {
	command := shellWord.FindString(text)
	for {
		word := shellWord.FindString(text[len(command):])
		next := strings.TrimLeft(word, " ")
		sentenceResumes := strings.HasPrefix(next, "(") || slices.Contains(connectives, next)
		if word == "" || sentenceResumes || endsClause(command) {
			return command
		}
		command += word
	}
}

// endsClause reports whether text ends with punctuation, as opposed to an argument such as "." or "HOST...".
func endsClause(text string) bool {
	if strings.HasSuffix(text, " .") || strings.HasSuffix(text, "..") {
		return false
	}
	return strings.ContainsAny(text[len(text)-1:], ".,;:)?")
}
