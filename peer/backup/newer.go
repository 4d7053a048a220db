package backup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A NewerError says that a file was not replaced, since it has changes that the new backup lacks.
type NewerError struct {
	Path   string
	Missed []string // what has changed, such as "secret password"
}

func (e *NewerError) Error() string {
	const shown = 5
	list := strings.Join(e.Missed[:min(shown, len(e.Missed))], ", ")
	if len(e.Missed) > shown {
		list += fmt.Sprintf(" and %d more", len(e.Missed)-shown)
	}
	return fmt.Sprintf("cannot overwrite the newer backup %s: the node has missed changes to %s", e.Path, list)
}

// missed returns what has a change in old, a backup of the same cluster, that b lacks. The times of the two backups cannot tell
// that: a node that is cut off makes a late backup of an early table.
func (b *Backup) missed(old *Backup) []string {
	floor := b.Time.Add(-gossip.DefaultRetention).UnixMilli() // the latest that it can be
	if b.Floor != nil {
		floor = *b.Floor
	}
	records := map[string]gossip.Record{}
	for _, r := range b.Records {
		records[r.Key] = r
	}
	var subjects []string
	for _, was := range old.Records {
		subject := record.SubjectOf(was.Key)
		if subject == "" {
			continue
		}
		is, has := records[was.Key]
		written := min(was.Time, old.Time.UnixMilli()) // the writer's clock may have been ahead
		mayBeForgotten := written <= floor
		mayBeMadeAgain := mayBeForgotten && is.Time > written
		neverSeen := !has && !was.Removed && !mayBeForgotten
		outdated := has && changeStamp(is).Compare(changeStamp(was)) < 0 && !mayBeMadeAgain
		if neverSeen || outdated {
			subjects = append(subjects, subject)
		}
	}
	slices.Sort(subjects)
	return slices.Compact(subjects)
}

// changeStamp returns the stamp of r without the writes that nodes make all the time, also when they are cut off: the runs of a
// schedule, and the state of a volume.
func changeStamp(r gossip.Record) gossip.Stamp {
	switch {
	case strings.HasPrefix(r.Key, record.VolumePrefix):
		return gossip.Stamp{}
	case strings.HasPrefix(r.Key, record.JobPrefix) && !r.Removed:
		if j, err := record.ReadJob(r.Value); err == nil {
			j.Stamp = r.Stamp
			return j.UserStamp()
		}
	}
	return r.Stamp
}
