package migrate

import (
	"errors"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// seedFromVolume copies the volume's current data to the target.
func seedFromVolume(target *dirsync.Target, parent *paths.Parent) error {
	data, err := parent.OpenRoot(parent.Data)
	if err != nil {
		return err
	}
	defer data.Close()

	const lastRound = true
	source := dirsync.NewSource(data, dirsync.State{})
	_, err = source.Round(lastRound, target.Apply)
	return err
}

// openPartial opens the directory next to the volume that receives the data. It resumes an interrupted migration if the
// directory exists, and creates the directory otherwise.
func (r *receiver) openPartial() error {
	if err := r.parent.CheckReplaceable(); err != nil {
		return err
	}

	dir := r.parent.Sibling(paths.PartialDir)
	_, err := r.parent.Lstat(dir)
	if isNotExist(err) {
		return r.createPartial(dir)
	}
	if err != nil {
		return err
	}

	// Assume that the interrupted migration has overwritten data, because there is no record of what it did.
	r.overwrites.count++
	return r.openTarget(dir)
}

// createPartial creates and opens the directory that receives the data. It seeds the directory with the volume's current
// data, so that only differences are sent.
func (r *receiver) createPartial(dir string) error {
	if err := r.parent.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if err := r.openTarget(dir); err != nil {
		return err
	}

	if err := seedFromVolume(r.target, r.parent); err != nil {
		return errors.Join(err, r.target.Close(), r.root.Close())
	}
	return nil
}

// openTarget opens a directory next to the volume as the target of the sync.
func (r *receiver) openTarget(dir string) error {
	root, err := r.parent.OpenRoot(dir)
	if err != nil {
		return err
	}
	target, err := dirsync.OpenTarget(root)
	if err != nil {
		return errors.Join(err, root.Close())
	}

	r.root = root
	r.target = target
	return nil
}

// overwrites counts the steps of a migration that remove or change data that the receiver had before. If there are none, the incoming
// data include all the old ones, which then need not be set aside.
type overwrites struct {
	count   int
	created map[string]bool // the paths that the migration itself has created
}

func (o *overwrites) observe(s dirsync.Step) {
	switch s.Do {
	case dirsync.Create:
		o.created[s.Name] = true
	case dirsync.Remove, dirsync.Park, dirsync.Resize, dirsync.Write:
		if !o.created[s.Name] {
			o.count++
		}
	}
}
