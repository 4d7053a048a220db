package migrate

import (
	"errors"
	"os"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// openPartial opens the directory next to a volume that receives a migration. If there is none, it creates one, seeds it with the
// volume's current data so that only differences are sent, and returns fresh as true. The caller must close t and root.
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
