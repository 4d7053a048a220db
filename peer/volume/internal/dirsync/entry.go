package dirsync

import "io/fs"

// Entry is all that a copy needs to know of a name, apart from the content of files.
type Entry struct {
	ID       uint64 // of a regular file: names with the same one are links to one file. 0 for everything else
	Mode     fs.FileMode
	UID, GID uint32
	Size     int64  // of a regular file, in bytes
	Modified int64  // in ns since 1970
	Device   uint64 // of a device
	Link     string // where a symbolic link leads
	Extended string // the extended attributes, in a form that can be compared
}

// same reports whether a name still stands for the same thing, whose content and attributes may differ.
func (e Entry) same(o Entry) bool {
	return e.ID == o.ID && e.Mode.Type() == o.Mode.Type() && e.Device == o.Device && e.Link == o.Link
}

// Do says what a [Step] does.
type Do uint8

// The steps.
const (
	Remove        Do = iota + 1 // removes Name, which is no directory with content
	Park                        // takes the file at Name out of the tree, since it is about to get another name
	Unpark                      // puts the parked file of that ID at Name
	DropParked                  // removes the parked file of that ID
	Create                      // makes Name, an empty file or anything else that Entry describes
	Hardlink                    // makes Name another link to the file at From
	Resize                      // gives the file at Name the size in Entry
	Write                       // writes Data at Offset
	SetAttributes               // gives Name its owner, permissions, times and extended attributes
)

// Step is one change of a copy. Names are relative to the tree, whose own name is ".".
type Step struct {
	Do     Do
	Name   string
	From   string
	Entry  Entry
	Offset int64
	Data   []byte
	Packed int // the size of Data before a [Compressor] compressed it; 0 if none did
}
