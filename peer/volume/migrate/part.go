package migrate

import (
	"errors"
	"os"

	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/paths"
)

// openPartial opens the copy that is not whole yet, and begins one with what the volume has. Fresh says that it has begun one.
func openPartial(p *paths.Parent) (t *dirsync.Target, root *os.Root, fresh bool, err error) {
	dir := p.Sibling(paths.PartialDir)
	_, err = p.Lstat(dir)
	fresh = isNotExist(err)
	if fresh {
		err = p.Mkdir(dir, 0o700)
	}
	if err != nil {
		return nil, nil, false, err
	}
	root, err = p.OpenRoot(dir)
	if err != nil {
		return nil, nil, false, err
	}
	t, err = dirsync.OpenTarget(root)
	if err == nil && fresh {
		err = seedFromVolume(t, p)
	}
	if err != nil {
		return nil, nil, false, errors.Join(err, root.Close())
	}
	return t, root, fresh, nil
}

func seedFromVolume(t *dirsync.Target, p *paths.Parent) error {
	data, err := p.OpenRoot(p.Data)
	if err != nil {
		return err
	}
	defer data.Close()
	_, err = dirsync.NewSource(data, dirsync.State{}).Round(true, t.Apply)
	return err
}

// overwrites counts the steps of a transfer that take something away from the tree that it began with.
type overwrites struct {
	count   int
	created map[string]bool // names that the transfer itself has made
}

func (l *overwrites) observe(s dirsync.Step) {
	switch s.Do {
	case dirsync.Create:
		l.created[s.Name] = true
	case dirsync.Remove, dirsync.Park, dirsync.Resize, dirsync.Write:
		if !l.created[s.Name] {
			l.count++
		}
	}
}
