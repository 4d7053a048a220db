package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// ErrBusy means that a data file has changed during each try to read it.
var ErrBusy = errors.New("data file keeps changing")

const (
	// headSize covers the two meta pages of a data file, whatever the size of a page. Each transaction ends by rewriting one of them.
	headSize = 2 * 64 << 10

	readTries = 1000
	readPause = 10 * time.Millisecond
)

// ReadStore returns the content of the data file at path as of one transaction. It takes no lock and changes nothing, so an agent of any
// release may be writing to the file. The error wraps [ErrCorrupt] if even one record is damaged.
func ReadStore(ctx context.Context, path string) (_ []gossip.Record, _ gossip.Meta, err error) {
	content, err := readSteady(ctx, path)
	if err != nil {
		return nil, gossip.Meta{}, err
	}
	if len(content) == 0 { // bolt would make a new table of it
		return nil, gossip.Meta{}, fmt.Errorf("%s is empty: %w", path, ErrCorrupt)
	}
	f, err := os.CreateTemp("", "orch-table-") // mode 0600; bolt reads only files
	if err != nil {
		return nil, gossip.Meta{}, err
	}
	defer func() { err = errors.Join(err, atomicfile.Wipe(f.Name())) }()
	_, err = f.Write(content)
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, gossip.Meta{}, err
	}
	silent := logrus.New()
	silent.SetOutput(io.Discard)
	s, recs, meta, err := OpenStore(f.Name(), silent)
	if err == nil {
		err = s.Close()
	}
	if errors.Is(err, ErrCorrupt) || err == nil && s.Damaged() > 0 {
		return nil, gossip.Meta{}, fmt.Errorf("%s: %w", path, ErrCorrupt)
	}
	return recs, meta, err
}

// readSteady returns the bytes of a data file from a time in which no transaction has ended. One that is under way writes only to pages
// that the last one does not need, so those bytes are a whole table.
func readSteady(ctx context.Context, path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	read := func(size int64) ([]byte, error) {
		b := make([]byte, size)
		n, err := f.ReadAt(b, 0)
		if errors.Is(err, io.EOF) {
			err = nil
		}
		return b[:n], err
	}
	for range readTries {
		before, err := read(headSize)
		if err != nil {
			return nil, err
		}
		info, err := f.Stat()
		if err != nil {
			return nil, err
		}
		content, err := read(info.Size())
		after, failed := read(headSize)
		if err = errors.Join(err, failed); err != nil || bytes.Equal(before, after) {
			return content, err
		}
		timing.Sleep(ctx, readPause)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	return nil, fmt.Errorf("%s: %w", path, ErrBusy)
}
