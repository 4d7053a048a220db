// Package spool keeps on disk what passes between a client and an engine, which take it at different speeds.
package spool

import (
	"os"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// reserve is how many bytes a [File] leaves free on its disk.
const reserve = 128 << 20

// A File is a temporary file for a stream of any size. It has no name, so nothing is left if the process is killed. It is
// written with WriteAt, and then read from its start.
type File struct {
	*os.File
	dir, what string
}

// Create returns an empty file in dir, which it creates if necessary. What names its content in errors, such as "the image".
func Create(dir, what string) (*File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp(dir, "sent-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		file.Close()
		return nil, err
	}
	return &File{file, dir, what}, nil
}

// WriteAt implements io.WriterAt. It fails with api.TooLarge before it fills the disk.
func (f *File) WriteAt(b []byte, at int64) (int, error) {
	if room, err := disk.RoomAt(f.dir); err == nil && room.Free < reserve {
		return 0, api.Errorf(api.TooLarge, "%s does not fit on the node's disk: after %s of it, %s has only %s free",
			f.what, api.Bytes(at), f.dir, api.Bytes(room.Free))
	}
	return f.File.WriteAt(b, at)
}
