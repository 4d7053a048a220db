package yamltext

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// A slip is something that people have in a line, and that YAML cannot parse.
type slip struct {
	line   *regexp.Regexp
	advice string
}

// noBreakSpace is such a space where YAML needs a plain one. It may as well parse, as part of a key or a value.
var noBreakSpace = slip{
	regexp.MustCompile(`^ *(-|[\w.-]+:)?[^\P{Zs} ]`), "this line contains non-breaking spaces; replace them with regular spaces",
}

// FindNoBreakSpace returns an [Error] for the first non-breaking space where YAML needs a plain one, or nil.
func FindNoBreakSpace(text string) error { return noBreakSpace.in(strings.Split(text, "\n")) }

// in returns an error that names the first line with s, or nil if there is none.
func (s slip) in(lines []string) error {
	if i := slices.IndexFunc(lines, s.line.MatchString); i >= 0 {
		return &Error{Line: i + 1, Text: s.advice}
	}
	return nil
}

// The parser may stumble only some lines after one of sureSlips. Each of likelySlips is right within a text of several lines, so it counts
// only where the parser has stopped.
var (
	sureSlips = []slip{
		{regexp.MustCompile("^(```|~~~)"), "this line is a Markdown code fence; remove both fences"},
		{regexp.MustCompile(`^(<{7}|={7}|>{7})`), "this line is a merge conflict marker; resolve the conflict"},
		noBreakSpace,
		{regexp.MustCompile(`[^\P{Cc}\t\x{85}]`), "YAML does not allow control characters, such as terminal colour codes; remove them"},
	}
	likelySlips = []slip{
		{regexp.MustCompile(`^ *\t`), "YAML does not allow tabs for indentation; use spaces"},
		{regexp.MustCompile("(^\\s*-|:) +[`@%*]"), "a value that starts with `, @, % or * must be quoted, unless it is an alias"},
	}
)

// misplacedText matches the parser's messages about text that does not continue the lines above it.
var misplacedText = regexp.MustCompile(`^did not find expected (key|'-' indicator|<document start>)$`)

// Explain replaces an error of the YAML parser with an [Error], which names the cause if a line of text shows it.
func Explain(text string, err error) error {
	lines := strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n")
	for _, s := range sureSlips {
		if err := s.in(lines); err != nil {
			return err
		}
	}

	fault, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return err
	}
	line := max(fault.Mark.Line, 1) // a fault of the encoding has no line
	start := fault.ContextMark.Line // of the construct around the fault, or 0

	for _, n := range []int{line, start} {
		for _, s := range likelySlips {
			if n >= 1 && n <= len(lines) && s.line.MatchString(lines[n-1]) {
				return &Error{Line: n, Text: s.advice}
			}
		}
	}

	switch {
	case misplacedText.MatchString(fault.Message):
		return &Error{Line: line, Text: "this line does not fit the lines above it; check its indentation and quotes"}
	case fault.ContextMsg != "" && start != line:
		return &Error{Line: line, Text: fmt.Sprintf("%s %s on line %d", fault.Message, fault.ContextMsg, start)}
	}
	return &Error{Line: line, Text: fault.Message}
}
