package process

import (
	"context"
	"path/filepath"

	"github.com/exitae337/orchestergo/runtime"
)

// Wrapper is the script that runs a command.
const Wrapper = wrapperScript

// Load reads an attempt from its directory, without checking its processes.
func (d *Driver) Load(id string) (runtime.Container, error) {
	a, err := d.load(id)
	return a.container(a.end), err
}

// Ended returns the attempt as if all its processes had ended and no agent had seen that.
func (d *Driver) Ended(id string) (runtime.Container, error) {
	a, err := d.load(id)
	end := a.readEnding(nil)
	return a.container(&end), err
}

// Dir returns the directory of the attempts.
func (d *Driver) Dir() string { return d.cfg.Dir }

// CutLogs drops the oldest output of the attempt, down to about keep bytes, if it has more than
// most.
func (d *Driver) CutLogs(id string, most, keep int64) error {
	_, err := d.cutLogs(filepath.Join(d.cfg.Dir, id), logLimit{most: most, keep: keep, step: 4096})
	return err
}

// Table returns a function that reads a process table by calling scan.
func Table(scan func()) func(context.Context) error {
	t := table{scan: func() ([]process, error) { scan(); return nil, nil }}
	return func(ctx context.Context) error {
		_, err := t.read(ctx)
		return err
	}
}
