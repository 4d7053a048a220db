package logcopy

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/runtime"
)

// ErrNoCopy is returned by [Keeper.Open] if this node has no copy.
var ErrNoCopy = errors.New("no copy of the task's output")

// An Output is a verified copy that is open for one reader.
type Output struct {
	// LogHasMore is set if the reader asks for lines from before the copy, and this node's container has them in an undamaged log.
	LogHasMore bool

	file     io.ReadSeeker
	options  api.LogOptions
	selected selection
}

// Open returns the copy of an attempt's output, which the caller must close. The ID may lack its node.
func (k *Keeper) Open(ctx context.Context, id ID, o api.LogOptions) (*Output, error) {
	container := k.containerOf(id)
	if container != nil && container.State != runtime.Exited {
		return nil, ErrNoCopy // after a power cut, a task may run again although its output was copied
	}

	output, err := k.openStored(id, o)
	if container == nil {
		return output, err
	}
	if err != nil && k.state.View().Job(id.Job).CopiesOutput() {
		output, err = k.openFetched(ctx, k.idOf(container), o)
	}
	if err != nil {
		return nil, err
	}

	output.LogHasMore = output.selected.hasGap && k.isLogIntact(ctx, container, output.file)
	return output, nil
}

// containerOf returns this node's container of an attempt, or nil. The ID may lack its node.
func (k *Keeper) containerOf(id ID) *action.Container {
	if id.Node == "" {
		id.Node = k.state.ID
	}

	containers := k.state.Listing().Containers
	for i := range containers {
		if k.idOf(&containers[i]) == id {
			return &containers[i]
		}
	}
	return nil
}

// openStored opens the copy on this node's disk. It deletes a damaged one.
func (k *Keeper) openStored(id ID, o api.LogOptions) (*Output, error) {
	id, ok := k.store.find(id)
	if !ok {
		return nil, ErrNoCopy
	}
	file, err := os.Open(k.store.path(id))
	if err != nil {
		return nil, err
	}

	selected, err := selectLines(file, o)
	if err != nil {
		_ = file.Close() // it was only read
		k.discard(id, err)
		return nil, ErrNoCopy
	}
	return &Output{file: file, options: o, selected: selected}, nil
}

// openFetched opens the copy that another node has.
func (k *Keeper) openFetched(ctx context.Context, id ID, o api.LogOptions) (*Output, error) {
	data, err := k.fetch(ctx, id)
	if err != nil {
		return nil, ErrNoCopy // the container's log is all that is left
	}

	file := bytes.NewReader(data)
	selected, err := selectLines(file, o)
	return &Output{file: file, options: o, selected: selected}, err
}

// discard deletes a copy that cannot be read.
func (k *Keeper) discard(id ID, cause error) {
	task := api.TaskID{Job: id.Job, Index: id.Slot, Epoch: id.Epoch}
	k.state.Log.WithError(cause).WithField("task", task).Warn("deleting a damaged copy of a task's output")
	k.store.remove(id)
	k.announceLoss()
}

// isLogIntact reports whether a container's log is still the one from which the file of a cut copy was made.
func (k *Keeper) isLogIntact(ctx context.Context, container *action.Container, file io.ReadSeeker) bool {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return false
	}
	header, err := gzip.NewReader(file)
	if err != nil {
		return false
	}

	// A power cut would have ended the agent. A copy by release 0.10.0 has no checksum.
	if header.Name == k.state.Boot || header.Comment == "" {
		return true
	}

	var sum checksum
	err = k.state.Drivers[container.Driver].Logs(ctx, container.ID, api.LogOptions{Tail: -1}, sum.add)
	return err == nil && sum.String() == header.Comment
}

// Read calls each for the lines that the reader has selected. If it has also selected lines from before the copy, the first has a fault.
func (out *Output) Read(each func(api.LogLine) error) error {
	if out.selected.hasGap {
		fault := api.Errorf(api.LogsMissing, "only the end of the output is left, in a copy of up to 1 MiB")
		if err := each(api.LogLine{Fault: fault}); err != nil {
			return err
		}
	}

	if _, err := out.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	skip := out.selected.skip
	_, err := decode(out.file, filter(out.options, func(line api.LogLine) error {
		skip--
		if skip >= 0 {
			return nil
		}
		return each(line)
	}))
	return err
}

// Close closes the copy's file.
func (out *Output) Close() {
	if file, ok := out.file.(io.Closer); ok {
		_ = file.Close() // it was only read
	}
}
