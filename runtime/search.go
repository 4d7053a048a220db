package runtime

import (
	"regexp"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// searchedPieces is how many pieces of a line a LogSearch remembers: the last mebibyte.
const searchedPieces = 64

// colours matches what programs write to change the colour of text.
var colours = regexp.MustCompile("\x1b\\[[0-9;]*m")

// A LogSearch finds the lines of one log that have a text, see api.LogOptions. It passes on each of
// them whole, also if it comes in pieces and the text lies across two of them.
type LogSearch struct {
	text    string // the text to find
	anyCase bool
	lines   map[string]*searchedLine // by stream
}

// searchedLine is the state of a search within a long line of which not all pieces have come yet.
type searchedLine struct {
	held  []api.LogLine // the pieces so far, kept back until the text is found
	end   string        // the last bytes so far, since the text may begin in them
	found bool
}

// NewLogSearch returns a search for the text that o asks for, or for all lines if it asks for none.
func NewLogSearch(o api.LogOptions) *LogSearch {
	return &LogSearch{text: o.Grep, anyCase: o.Grep == strings.ToLower(o.Grep), lines: map[string]*searchedLine{}}
}

// Pass takes the next line of the log, or piece of one. It calls each for the lines and pieces that belong to a line with the text,
// which may include earlier pieces, and returns the first error of each.
func (s *LogSearch) Pass(l api.LogLine, each func(api.LogLine) error) error {
	if s.text == "" {
		return each(l)
	}
	line := s.lines[l.Stream]
	if line == nil {
		if !l.Partial {
			if s.has(l.Line) {
				return each(l)
			}
			return nil
		}
		line = &searchedLine{}
		s.lines[l.Stream] = line
	}
	if !l.Partial {
		delete(s.lines, l.Stream)
	}
	if line.found {
		return each(l)
	}
	joined := line.end + l.Line
	line.end = joined[max(0, len(joined)-3*len(s.text)):] // capitals can have three times as many bytes
	line.held = append(line.held, l)
	line.found = s.has(joined)
	if !line.found {
		line.held = line.held[max(0, len(line.held)-searchedPieces):]
		return nil
	}
	for _, piece := range line.held {
		if err := each(piece); err != nil {
			return err
		}
	}
	line.held = nil
	return nil
}

// has reports whether a line has the text. Colours may change within it.
func (s *LogSearch) has(line string) bool {
	if strings.Contains(line, "\x1b[") {
		line = colours.ReplaceAllString(line, "")
	}
	if s.anyCase {
		line = strings.ToLower(line)
	}
	return strings.Contains(line, s.text)
}
