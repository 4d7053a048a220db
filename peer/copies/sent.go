package copies

import (
	"encoding/json"
	"errors"
	"io/fs"
	"time"

	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// sentFile lies beside the directory of a volume at its home, and has a [sent].
const sentFile = "orch-sent"

// sent says which state of a volume others have a copy of, so that its home can tell later whether something was written after
// that.
type sent struct {
	Since, At time.Time // the first and the last moment at which the volume had that state
	Digest    uint64    // of the state, see [tree.Source.Digest]
}

// note notes what the copies have since the last update.
func (l *load) note(at time.Time, changed bool) error {
	for i, v := range l.volumes {
		s := sent{Since: at, At: at}
		if changed {
			s.Digest = l.sources[i].Digest()
		} else if old, err := v.sent(); err == nil {
			s.Since, s.Digest = old.Since, old.Digest
		}
		name := v.place.Beside(sentFile)
		b, err := json.Marshal(s)
		if err == nil {
			err = v.place.WriteFile(name+".new", b, 0o600)
		}
		if err == nil {
			err = v.place.Rename(name+".new", name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (v *volume) sent() (s sent, err error) {
	b, err := v.place.ReadFile(v.place.Beside(sentFile))
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	return s, err
}

// wasSent reports whether the volume is as the copy of a moment. It reads all files. If it cannot tell, it says no.
func (v *volume) wasSent(moment time.Time) (bool, error) {
	s, err := v.sent()
	if errors.Is(err, fs.ErrNotExist) || moment.Before(s.Since) || moment.After(s.At) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	now := tree.NewStoreSource(v.data, tree.State{})
	if _, err := now.Round(true, func(tree.Step) error { return nil }); err != nil {
		return false, err
	}
	return now.Digest() == s.Digest, nil
}
