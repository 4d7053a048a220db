package identity

import (
	"os"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// spoolReserve is how many bytes a [Spool] leaves free on its disk.
const spoolReserve = 128 << 20

// A Spool is a temporary file in the data directory, for a stream that a client and an engine take at different speeds. It has no name, so
// nothing is left if the process is killed. It is written with WriteAt, and then read from its start.
type Spool struct {
	*os.File
	dir, what string
}

// CreateSpool returns an empty file in dir, which it creates if necessary. What names its content in errors, such as "the image".
func CreateSpool(dir, what string) (*Spool, error) {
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
	return &Spool{file, dir, what}, nil
}

// WriteAt implements io.WriterAt. It fails with api.TooLarge before it fills the disk.
func (f *Spool) WriteAt(b []byte, at int64) (int, error) {
	if room, err := disk.RoomAt(f.dir); err == nil && room.Free < spoolReserve {
		return 0, api.Errorf(api.TooLarge, "%s does not fit on the node's disk: after writing %s, directory %s has only %s free",
			f.what, api.Bytes(at), f.dir, api.Bytes(room.Free))
	}
	return f.File.WriteAt(b, at)
}
