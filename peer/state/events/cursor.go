package events

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const (
	// replayMargin is how much earlier than one node another may have seen an event. It allows for a lost push, for the time until a node
	// notices that it is cut off, and for maxClockOffset.
	replayMargin = 15 * time.Second
	// maxPositions limits the length of an ID. A reader that visits more nodes within one replayMargin of events gets a reset.
	maxPositions = 64
	// positionSeparator joins the positions in an ID. It begins with a dot, so that NUMBER is always the second field between dots.
	positionSeparator = "._"
)

// A position is how far a reader has read the log of one agent. Its text is "BOOT.NUMBER.TIME", or "BOOT.NUMBER" as up to 0.8.0.
type position struct {
	boot   string
	number uint64
	millis int64 // the Unix time up to which the reader has the agent's events; 0 if that is outside the agent's [coverage]
}

func (p position) String() string {
	text := p.boot + "." + strconv.FormatUint(p.number, 10)
	if p.millis == 0 {
		return text
	}
	return text + "." + strconv.FormatInt(p.millis, 36)
}

func parsePosition(text string) (position, bool) {
	const maxLength = 64 // positions from a client are repeated in the ID of each event

	boot, rest, _ := strings.Cut(text, ".")
	numberText, timeText, _ := strings.Cut(rest, ".")
	number, numberErr := strconv.ParseUint(numberText, 10, 64)
	millis, timeErr := strconv.ParseUint(cmp.Or(timeText, "0"), 36, 48)

	isAlphanumeric := strings.Trim(boot, "0123456789abcdefghijklmnopqrstuvwxyz") == ""
	ok := numberErr == nil && timeErr == nil && isAlphanumeric && len(text) <= maxLength
	return position{boot: boot, number: number, millis: int64(millis)}, ok
}

// plainID returns the "BOOT.NUMBER" with which an ID begins.
func plainID(id string) string {
	fields := strings.SplitN(id, ".", 3)
	return strings.Join(fields[:min(2, len(fields))], ".")
}

// A cursor is a parsed ID: the reader's position at the node that issued the ID, followed by those at the nodes that it has just read from.
// Without the latter, a reader that gets each page from another node would be sent the same repeats forever.
type cursor []position

// parseCursor returns nil if the ID is malformed.
func parseCursor(id string) cursor {
	var c cursor
	for text := range strings.SplitSeq(id, positionSeparator) {
		p, ok := parsePosition(text)
		if !ok || len(c) == maxPositions {
			return nil
		}
		c = append(c, p)
	}
	return c
}

// latest returns the latest time of the positions, or 0.
func (c cursor) latest() (millis int64) {
	for _, p := range c {
		millis = max(millis, p.millis)
	}
	return millis
}

// resume translates f.After to the "BOOT.NUMBER" of an event in this log, and also returns the reader's positions at other nodes. If that
// could leave a gap, the ID remains that of another agent, which leads to a reset unless the journal has it.
func (l *Log) resume(f api.EventFilter, now time.Time) (after string, others cursor) {
	c := parseCursor(f.After)
	if c == nil {
		return f.After, nil
	}

	// A position without a time gets the latest one, so that it expires too.
	latest := c.latest()
	for i := range c {
		c[i].millis = cmp.Or(c[i].millis, latest)
	}

	if own := slices.IndexFunc(c, func(p position) bool { return p.boot == l.boot }); own >= 0 {
		after = l.id(c[own].number)
		return after, slices.Delete(c, own, own+1)
	}

	// The Go client advances Since when it reconnects. Together with Until, that would filter out a part of the replay.
	readUntil := time.UnixMilli(latest)
	from := readUntil.Add(-replayMargin)
	hidesReplay := f.Follow && !f.Until.IsZero() && f.Since.After(from)

	l.mu.Lock()
	defer l.mu.Unlock()
	hasAll := l.coverage.includes(readUntil, now) && l.droppedUntil.Before(from)
	if !hasAll || hidesReplay || len(c) == maxPositions {
		return plainID(f.After), nil
	}

	replay := l.kept
	for len(replay) > 0 && replay[0].Seen.Before(from) {
		replay = replay[1:]
	}
	return l.id(l.last - uint64(len(replay))), c
}

// withPositions returns a function that appends a reader's positions at other nodes to the ID of an event, and then calls each. A position
// is dropped once a replay would begin after it.
func withPositions(others cursor, each func(api.Event) error) func(api.Event) error {
	return func(e api.Event) error {
		if e.Type == api.EventReset {
			others = nil
		}
		if len(others) == 0 {
			return each(e)
		}

		own, _ := parsePosition(e.ID)
		others = slices.DeleteFunc(others, func(p position) bool { return p.millis < own.millis-replayMargin.Milliseconds() })

		texts := []string{e.ID}
		for _, p := range others {
			texts = append(texts, p.String())
		}
		e.ID = strings.Join(texts, positionSeparator)
		return each(e)
	}
}
