package carry

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/exitae337/orchestergo/peer/carry/place"
	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// partDir lies beside the directory of a volume, and has a copy that is not whole, as a [tree.Target] has it.
const partDir = "orch-part"

// openPart opens the copy that is not whole yet, and begins one with what the volume has.
func openPart(p *place.Place) (*tree.Target, *os.Root, error) {
	dir := p.Beside(partDir)
	_, err := p.Lstat(dir)
	fresh := isGone(err)
	if fresh {
		err = p.Mkdir(dir, 0o700)
	}
	if err != nil {
		return nil, nil, err
	}
	root, err := p.OpenRoot(dir)
	if err != nil {
		return nil, nil, err
	}
	t, err := tree.OpenTarget(root)
	if err == nil && fresh {
		err = copyTo(t, p)
	}
	if err != nil {
		return nil, nil, errors.Join(err, root.Close())
	}
	return t, root, nil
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

// putPart puts the copy in the place of the volume. Until a task changes it, the node that sent it has the same data, and may
// send them again.
func putPart(p *place.Place) error {
	dir := p.Beside(partDir)
	return errors.Join(p.Put(filepath.Join(dir, tree.Dir)), p.RemoveAll(dir))
}
