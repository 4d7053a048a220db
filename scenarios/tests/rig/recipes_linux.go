package rig

import (
	"regexp"
	"strings"
)

// An exchange is a command of a console block, with the lines of its output that the page shows.
type exchange struct {
	Command string
	Shown   []string
}

func ExchangesOf(console string) []exchange {
	var all []exchange
	for line := range strings.Lines(strings.ReplaceAll(console, "\\\n", "")) {
		line = strings.TrimSpace(line)
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			all = append(all, exchange{Command: command})
		} else if line != "..." {
			last := &all[len(all)-1]
			last.Shown = append(last.Shown, line)
		}
	}
	return all
}

// varying matches what differs between two runs of a guide: the node that an auction has chosen, hashes, the id of the cluster, and ages.
var varying = regexp.MustCompile(`\b(first|second|third|[0-9a-f]{7,}|cluster \w{8}|(\d+(ms|s|m|h))+( ago)?|now)\b`)

// FirstMissing returns the first line of shown that output does not have in that order, or "". Spaces and what is varying do not count.
func FirstMissing(shown []string, output string) string {
	shape := func(line string) string {
		return strings.Join(strings.Fields(varying.ReplaceAllString(line, "*")), " ")
	}
	for line := range strings.Lines(output) {
		if len(shown) > 0 && shape(line) == shape(shown[0]) {
			shown = shown[1:]
		}
	}
	if len(shown) == 0 {
		return ""
	}
	return shown[0]
}
