package carry

import (
	"errors"
	"os"

	"github.com/exitae337/orchestergo/peer/carry/place"
	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// openPart opens the copy that is not whole yet, and begins one with what the volume has. Fresh says that it has begun one.
func openPart(p *place.Place) (t *tree.Target, root *os.Root, fresh bool, err error) {
	dir := p.Beside(place.PartDir)
	_, err = p.Lstat(dir)
	fresh = isGone(err)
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
	t, err = tree.OpenTarget(root)
	if err == nil && fresh {
		err = copyTo(t, p)
	}
	if err != nil {
		return nil, nil, false, errors.Join(err, root.Close())
	}
	return t, root, fresh, nil
}

func copyTo(t *tree.Target, p *place.Place) error {
	data, err := p.OpenRoot(p.Data)
	if err != nil {
		return err
	}
	defer data.Close()
	_, err = tree.NewSource(data, tree.State{}).Round(true, t.Apply)
	return err
}

// losses counts the steps of a transfer that take something away from the tree that it began with.
type losses struct {
	count int
	made  map[string]bool // names that the transfer itself has made
}

func (l *losses) note(s tree.Step) {
	switch s.Do {
	case tree.Make:
		l.made[s.Name] = true
	case tree.Remove, tree.Park, tree.Resize, tree.Write:
		if !l.made[s.Name] {
			l.count++
		}
	}
}
