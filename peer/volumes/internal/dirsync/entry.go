package dirsync

import "io/fs"

// Entry is the metadata of one path: all that a target needs apart from the content of files.
//
// It is sent and stored with gob, so the names and types of its fields must not change.
type Entry struct {
	ID       uint64 // identifies a regular file: paths with the same ID are hard links. 0 for other types
	Mode     fs.FileMode
	UID, GID uint32
	Size     int64  // the size of a regular file, in bytes
	Modified int64  // the mtime, in ns since 1970, see [EncodeTime]
	Device   uint64 // the device number of a device file
	Link     string // the target of a symbolic link
	Extended string // the extended attributes as JSON, so that entries can be compared with ==; see also [SpecialLinks]
}

// localXattrs are the extended attributes that are specific to a machine, and so are not synced.
var localXattrs = []string{"security.selinux", "system.nfs4_acl"}

// isSameObject reports whether two entries describe the same file system object. Content and attributes may differ.
func (e Entry) isSameObject(other Entry) bool {
	if e.Mode.Type() != other.Mode.Type() {
		return false
	}
	if e.isSpecial() && e.Extended != other.Extended { // Extended identifies the inode, see SpecialLinks
		return false
	}
	return e.ID == other.ID && e.Device == other.Device && e.Link == other.Link
}

// isFile reports whether e has a file ID, as only regular files do.
func (e Entry) isFile() bool { return e.ID != 0 }

// isSpecial reports whether e is a symbolic link, a pipe or a device.
func (e Entry) isSpecial() bool { return !e.Mode.IsRegular() && !e.Mode.IsDir() }

// SpecialLinks keeps the hard links to symbolic links, pipes and devices: it has a name in the target for each that has several.
// Only regular files have an [Entry.ID], so these have their inode in Extended.
type SpecialLinks map[Entry]string

// record records that the target has e under that name.
func (l SpecialLinks) record(name string, e Entry) {
	if e.isSpecial() && e.Extended != "" {
		l[e] = name
	}
}

// Create returns the step that creates name, as a hard link if the target has e already.
func (l SpecialLinks) Create(name string, e Entry) Step {
	if from := l[e]; from != "" {
		return Step{Do: Hardlink, Name: name, From: from, Entry: e}
	}
	l.record(name, e)
	return Step{Do: Create, Name: name, Entry: e}
}

// Do is the operation of a [Step].
type Do uint8

// The operations. Their numbers are sent to other nodes and stored.
const (
	Remove        Do = iota + 1 // removes Name, which is a file or an empty directory
	Park                        // moves the file at Name out of the tree, until Unpark gives it its new name
	Unpark                      // moves the parked file with Entry.ID to Name
	DropParked                  // removes the parked file with Entry.ID
	Create                      // creates Name as Entry describes it; a regular file is created empty
	Hardlink                    // creates Name as a hard link to the file at From
	Resize                      // truncates or extends the file at Name to Entry.Size
	Write                       // writes Data at Offset of the file at Name
	SetAttributes               // gives Name the owner, mode, mtime and extended attributes of Entry
)

// Step is one change to a target. Name and From are paths relative to its root, which is ".".
//
// It is sent with gob, so the names and types of its fields must not change.
type Step struct {
	Do     Do
	Name   string
	From   string
	Entry  Entry
	Offset int64
	Data   []byte
	Packed int // the size of Data before a [Compressor] compressed it; 0 if it is not compressed
}
