package events

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/logs/logfiles"
)

// read calls each with the events after the one with the ID after or, if that is "", with those from the
// first one since some time on. Found is false if the journal does not have the event after which to begin.
func (j *Journal) read(after string, since time.Time, each func(api.Event) error) (found bool, err error) {
	files, err := j.files.List()
	if err != nil {
		return false, err
	}
	begun := after == "" && since.IsZero()
	for _, f := range files {
		content, err := os.ReadFile(j.files.PathOf(f.Number))
		if errors.Is(err, fs.ErrNotExist) { // it was just removed
			continue
		} else if err != nil {
			return found, err
		}
		for line := range bytes.SplitSeq(content, []byte{'\n'}) {
			at, text, ok := logfiles.CutLine(line)
			if !ok {
				continue
			}
			begun = begun || strings.HasSuffix(after, ".0") && idBefore(idOf(text)) == after // a mark before the first event of a run
			if !begun && after != "" {
				begun = idOf(text) == after
				continue
			}
			begun = begun || at >= since.UnixMilli()
			if !begun {
				continue
			}
			var e api.Event
			if err := json.Unmarshal(text, &e); err != nil {
				continue // a newer release wrote it
			}
			if err := each(e); err != nil {
				return true, err
			}
		}
	}
	return begun || after == "", nil
}

// idOf returns the "BOOT.NUMBER" of an event in JSON, where the ID comes first.
func idOf(text []byte) string {
	rest, _ := bytes.CutPrefix(text, []byte(`{"id":"`))
	id, _, _ := bytes.Cut(rest, []byte{'"'})
	return plainID(string(id))
}

// idBefore returns the ID of the event before the one with that ID, in the same run.
func idBefore(id string) string {
	p, _ := parsePosition(id) // the number is never 0
	return position{boot: p.boot, number: p.number - 1}.String()
}

// number returns the number of an event of this run. Own is false if it is from another.
func (l *Log) number(id string) (n uint64, own bool) {
	p, ok := parsePosition(id)
	if !ok || p.boot != l.boot {
		return 0, false
	}
	return p.number, true
}

// readJournal passes to each the events on disk that f selects, if f asks for any that are no longer in memory. Then begun is true, and
// the reader goes on in memory after event number at.
func (l *Log) readJournal(f api.EventFilter, selects func(*api.Event) bool, each func(api.Event) error) (at uint64, begun bool, err error) {
	if !l.needsJournal(f) {
		return 0, false, nil
	}
	at, _ = l.number(f.After)
	for last := f.After; ; {
		from := last
		found, err := l.journal.read(last, f.Since, func(e api.Event) error {
			if !begun && f.Follow {
				mark := l.streamEvent(api.EventMark, 0, "")
				mark.ID = idBefore(e.ID)
				if err := each(mark); err != nil {
					return err
				}
			}
			begun, last = true, plainID(e.ID)
			at, _ = l.number(e.ID)
			if selects(&e) {
				return each(e)
			}
			return nil
		})
		begun = begun || found && f.After != ""
		// While a slow reader had these, others may have gone from memory to the disk.
		if err != nil || !found || last == from || at >= l.oldest() {
			return at, begun, err
		}
	}
}

// needsJournal reports whether f asks for events that only the journal has.
//
// Only a reader with a limit, which reads page by page, may go on after an event of an earlier boot. Others have to list again what
// there is, since this node does not know all that happened while it was away.
func (l *Log) needsJournal(f api.EventFilter) bool {
	if l.journal == nil {
		return false
	}
	if f.After == "" {
		onlyNew := f.Follow && f.Since.IsZero()
		return !onlyNew && !l.knewBefore(f.Since)
	}
	_, missed := l.begin(f)
	_, own := l.number(f.After)
	return missed && (own || f.Limit > 0)
}
