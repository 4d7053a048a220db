package images

import (
	"context"
	"errors"
	"io"
	"os"
	"regexp"
	"syscall"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// This file has standby copies removed for a step that needs their space, and repeats the step if it has found the disk full.

// fullDisk matches an engine's message for a full disk. An engine sends only text, and may add more after the cause.
var fullDisk = regexp.MustCompile(`(?i)no space left on device|disk quota exceeded|database or disk is full`)

// IsFull reports whether a pull, a transfer or a start has failed for lack of disk space.
func IsFull(err error) bool {
	return err != nil && (errors.Is(err, syscall.ENOSPC) || fullDisk.MatchString(err.Error()))
}

// A noRoomError is a refusal to write what would fill the disk. It has its own message, and matches [syscall.ENOSPC].
type noRoomError struct{ error }

func (e noRoomError) Unwrap() []error { return []error{e.error, syscall.ENOSPC} }

// A RoomMaker frees disk space.
type RoomMaker interface {
	// MakeRoom frees what it can. It may try harder if Freed still returns seen.
	MakeRoom(ctx context.Context, seen int64)
	// WatchDisk frees space as soon as the disk gets low, until stop is called.
	WatchDisk(ctx context.Context) (stop func())
	// Freed returns a number that grows whenever space is freed.
	Freed() int64
}

// OnFullDisk sets who makes room for [Images.WithRoom].
func (i *Images) OnFullDisk(maker RoomMaker) { i.roomMaker.Store(&maker) }

// WithRoom calls step, and calls it again if it has found the disk full and space has been freed meanwhile, even for another caller.
// If i is nil, it calls step once.
func (i *Images) WithRoom(ctx context.Context, step func() error) error {
	if i == nil || i.roomMaker.Load() == nil || isForStandby(ctx) {
		return step()
	}

	maker := *i.roomMaker.Load()
	for {
		seen := maker.Freed()
		stop := maker.WatchDisk(ctx)
		err := step()
		stop()
		if !IsFull(err) {
			return err
		}

		maker.MakeRoom(ctx, seen)
		if maker.Freed() == seen {
			return err
		}
	}
}

type standbyKey struct{}

// FetchStandby is like [Images.Fetch], but removes nothing if the disk is full. Otherwise standby copies would displace each other.
func (i *Images) FetchStandby(ctx context.Context, job string, spec runtime.Spec, progress func(api.TaskState, string)) error {
	return i.Fetch(context.WithValue(ctx, standbyKey{}, true), job, spec, progress)
}

func isForStandby(ctx context.Context) bool { return ctx.Value(standbyKey{}) != nil }

// loadImage gives the engine an archive, making room for it if necessary.
func (i *Images) loadImage(ctx context.Context, id string, archive *os.File) (localID string, err error) {
	err = i.WithRoom(ctx, func() (err error) {
		localID, err = i.cfg.Engine.LoadImage(ctx, id, archive)
		return err
	})
	return localID, err
}

// writerWithRoom returns a writer that makes room for each write to the file, so that a full disk does not restart a long transfer.
func (i *Images) writerWithRoom(ctx context.Context, file io.WriterAt) io.WriterAt {
	return writerAtFunc(func(b []byte, at int64) (n int, err error) {
		err = i.WithRoom(ctx, func() (err error) {
			n, err = file.WriteAt(b, at)
			if api.CodeOf(err) == api.TooLarge { // a spool stops before the disk is full
				return noRoomError{err}
			}
			return err
		})
		return n, err
	})
}

type writerAtFunc func(b []byte, at int64) (int, error)

func (f writerAtFunc) WriteAt(b []byte, at int64) (int, error) { return f(b, at) }
