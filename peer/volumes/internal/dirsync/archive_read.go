package dirsync

import (
	"archive/tar"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
)

// pageSize is the unit in which file systems allocate space, and so the smallest hole.
const pageSize = 4096

// ErrBadArchive is wrapped by the errors of [ReadArchive] for which its input is to blame.
var ErrBadArchive = errors.New("invalid archive")

func badArchive(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrBadArchive, fmt.Errorf(format, args...))
}

// ReadArchive unpacks a tar archive, which may be compressed with gzip or zstd, into the empty directory root. It strips the directory in
// which a backup recipe has wrapped the files of dest, or returns an [UnclearLayoutError]. Pages of zeros become holes. It calls reserve
// before it uses disk space, and regularly in a hole. It succeeds only if it has read a complete archive.
func ReadArchive(r io.Reader, root *os.Root, dest Destination, reserve func(bytes int64) error) error {
	input, rest, err := decompress(r)
	if err != nil {
		return err
	}

	u := &unpacker{root: root, dest: dest, reserve: reserve, buf: make([]byte, ioSize), accounts: accounts{}, wrappers: map[string]*Entry{}}
	defer u.close()
	if err := u.push(root, "."); err != nil {
		return err
	}

	archive := tar.NewReader(endless{input})
	for {
		header, err := archive.Next()
		switch {
		case err == nil:
		case u.first == nil:
			return badArchive("the input is empty, is not a tar archive, or has a compression other than gzip or zstd (%w)", err)
		case errors.Is(err, io.EOF):
			if err := checkPadding(io.MultiReader(input, rest), u.buf); err != nil {
				return err
			}
			return u.finishTop()
		default:
			return badArchive("%w", err)
		}

		if header.Typeflag == tar.TypeXGlobalHeader || header.Typeflag == typeGNULabel {
			continue
		}
		u.first = cmp.Or(u.first, header)
		if err := u.unpack(header, archive); err != nil {
			return fmt.Errorf("%.300q: %w", header.Name, err)
		}
		u.previous = header
	}
}

// endless makes the end of its input an error. Package tar would accept an archive that is cut off between two entries.
type endless struct{ io.Reader }

func (e endless) Read(p []byte) (int, error) {
	n, err := e.Reader.Read(p)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return n, errors.New("the input ends before the archive is complete")
	}
	return n, err
}

// checkPadding reads what follows the end marker, which also verifies the compression's checksum. Anything but zeros means that the marker
// was damage, or the end of only the first archive.
func checkPadding(r io.Reader, buf []byte) error {
	for {
		n, err := r.Read(buf)
		switch {
		case !isZero(buf[:n]):
			return badArchive("more data follows the end of the archive")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return badArchive("%w", err)
		}
	}
}

func isZero(data []byte) bool { return bytes.Equal(data, zeros[:len(data)]) }

// An unpacker creates the entries of an archive. It keeps the directories above the current entry open, so that no path is resolved twice.
type unpacker struct {
	root    *os.Root
	dest    Destination
	reserve func(bytes int64) error
	dirs    []*openDir // from the root down
	buf     []byte

	first, previous *tar.Header
	accounts        accounts
	wrappers        map[string]*Entry // the attributes of the directories that may become the top
}

// An openDir is a directory that is being filled.
type openDir struct {
	Target // for its root, in which names have one element
	base   string
	handle *os.File
	entry  *Entry // the attributes that it gets afterwards, since new files change its mtime and inherit its ACL; may be nil
}

// unpack creates one entry.
func (u *unpacker) unpack(header *tar.Header, content io.Reader) error {
	if err := u.dropAppleDouble(header); err != nil {
		return err
	}
	name, err := localName(header.Name)
	if err != nil {
		return err
	}
	entry, err := u.entryOf(header)
	if err != nil {
		return err
	}
	if err := u.reserve(pageSize); err != nil {
		return err
	}

	if entry.Mode.IsDir() {
		if err := checkComplete(header, content); err != nil {
			return err
		}
		return u.unpackDir(name, &entry)
	}
	if name == "." {
		return badArchive("the top of the archive is not a directory")
	}

	dir, err := u.enter(path.Dir(name))
	if err != nil {
		return err
	}
	if header.Typeflag == tar.TypeLink {
		return u.link(dir, name, header.Linkname)
	}

	base := path.Base(name)
	if err := dir.replace(base, func() error { return u.create(dir, base, entry, content) }); err != nil {
		return err
	}
	return dir.finish(base, entry)
}

func (u *unpacker) unpackDir(name string, entry *Entry) error {
	dir, err := u.enter(name)
	if err != nil {
		return err
	}

	dir.entry = entry
	if path.Dir(name) == backupDir || slices.Contains(u.dest.mountDirs(), name) {
		u.wrappers[name] = entry
	}
	return nil
}

// finishTop finishes all directories, and strips a wrapper unless the archive has an entry for its top.
func (u *unpacker) finishTop() error {
	top := u.dirs[0]
	if top.entry != nil {
		return u.leaveTo(0)
	}
	if err := u.leaveTo(1); err != nil {
		return err
	}

	dataDir, err := u.dest.dataDirIn(u.root.FS())
	if err != nil || dataDir == "." {
		return err
	}
	if err := unwrap(u.root, dataDir); err != nil {
		return err
	}
	top.entry = u.wrappers[dataDir]
	return u.leaveTo(0)
}

// localName returns a name in an archive as a clean path relative to the root. Like tar, it ignores leading slashes.
func localName(name string) (string, error) {
	local := path.Clean(strings.TrimLeft(name, "/"))
	if !filepath.IsLocal(local) {
		return "", badArchive("the path %.300q leads out of the volume", name)
	}
	return local, nil
}

// entryOf returns the attributes in a header.
func (u *unpacker) entryOf(header *tar.Header) (Entry, error) {
	entry := Entry{
		Mode: header.FileInfo().Mode() &^ fs.ModeType, UID: uint32(header.Uid), GID: uint32(header.Gid),
		Size: header.Size, Modified: EncodeTime(header.ModTime), Link: header.Linkname,
		Device: unix.Mkdev(uint32(header.Devmajor), uint32(header.Devminor)),
	}
	if min(header.Uid, header.Gid) < 0 || int64(max(header.Uid, header.Gid)) >= math.MaxUint32 {
		return entry, badArchive("the owner %d:%d is out of range", header.Uid, header.Gid)
	}

	supported := header.Typeflag == tar.TypeLink || header.Typeflag == tar.TypeGNUSparse
	for fileType, flag := range tarTypes {
		if flag == header.Typeflag || flag == tar.TypeDir && header.Typeflag == typeGNUDumpDir {
			entry.Mode |= fileType
			supported = true
		}
	}
	if !supported {
		return entry, badArchive("the entry has the unsupported type %q", header.Typeflag)
	}

	xattrs, err := xattrsIn(header)
	if err != nil {
		return entry, err
	}
	u.accounts.learn(header)
	if err := u.accounts.addACLs(xattrs, header); err != nil || len(xattrs) == 0 {
		return entry, err
	}
	encoded, err := json.Marshal(xattrs)
	entry.Extended = string(encoded)
	return entry, err
}

// enter makes a directory the current one. It creates the missing ones on the way, for which an archive need not have entries.
func (u *unpacker) enter(name string) (*openDir, error) {
	elements := []string{"."}
	if name != "." {
		elements = append(elements, strings.Split(name, "/")...)
	}

	shared := 0
	for shared < min(len(elements), len(u.dirs)) && u.dirs[shared].base == elements[shared] {
		shared++
	}
	if err := u.leaveTo(shared); err != nil {
		return nil, err
	}

	for _, base := range elements[shared:] {
		parent := u.current().root
		err := parent.Mkdir(base, 0o700)
		if err == nil {
			err = parent.Chmod(base, 0o755) // whatever the umask is
		}
		existed := errors.Is(err, fs.ErrExist)
		if err != nil && !existed {
			return nil, err
		}
		if err := u.push(parent, base); err != nil {
			return nil, badArchive("%w", err) // an earlier entry has put a file or a link there
		}

		if existed {
			if err := u.current().reopen(); err != nil {
				return nil, err
			}
		}
	}
	return u.current(), nil
}

func (u *unpacker) current() *openDir { return u.dirs[len(u.dirs)-1] }

// push opens a directory in parent, and makes it the current one.
func (u *unpacker) push(parent *os.Root, base string) error {
	root, err := parent.OpenRoot(base + "/.") // fails on a pipe, instead of waiting for its writer
	if err != nil {
		return err
	}
	handle, err := root.Open(".")
	if err != nil {
		return errors.Join(err, root.Close())
	}
	u.dirs = append(u.dirs, &openDir{root: root, base: base, handle: handle})
	return nil
}

// leaveTo finishes and closes the lowest directories, until depth remain.
func (u *unpacker) leaveTo(depth int) error {
	for len(u.dirs) > depth {
		if dir := u.current(); dir.entry != nil {
			if err := dir.finish(".", *dir.entry); err != nil {
				return fmt.Errorf("directory %.300q: %w", dir.base, err)
			}
		}
		u.pop()
	}
	return nil
}

func (u *unpacker) pop() {
	_ = u.current().handle.Close()
	_ = u.current().root.Close()
	u.dirs = u.dirs[:len(u.dirs)-1]
}

func (u *unpacker) close() {
	for len(u.dirs) > 0 {
		u.pop()
	}
}

// link creates name, which is in dir, as a hard link to an earlier entry.
func (u *unpacker) link(dir *openDir, name, earlier string) error {
	earlier, err := localName(earlier)
	if err != nil || earlier == name { // tar links a file to itself if it is named twice
		return err
	}
	if _, err := u.root.Lstat(earlier); err != nil {
		return badArchive("hard link: %w", err)
	}
	return dir.replace(path.Base(name), func() error { return u.root.Link(earlier, name) })
}

// create creates anything but a directory or a hard link.
func (u *unpacker) create(dir *openDir, base string, entry Entry, content io.Reader) error {
	if !entry.Mode.IsRegular() {
		return dir.create(base, entry)
	}

	// O_NONBLOCK has no effect on a regular file, but it saves package os four system calls.
	file, err := dir.root.OpenFile(base, os.O_WRONLY|os.O_CREATE|os.O_EXCL|unix.O_NONBLOCK, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(u.fill(file, entry.Size, content), file.Close())
}

// fill writes the content of an empty file.
func (u *unpacker) fill(file *os.File, size int64, content io.Reader) error {
	var end int64 // of the last write
	for offset := int64(0); offset < size; offset += ioSize {
		chunk := u.buf[:min(ioSize, size-offset)]
		if _, err := io.ReadFull(content, chunk); err != nil {
			return badArchive("%w", err)
		}
		if err := u.reserve(0); err != nil {
			return err
		}

		for start := 0; start < len(chunk); {
			data := nonZeroPages(chunk[start:])
			if len(data) > 0 {
				if err := u.write(file, data, offset+int64(start)); err != nil {
					return err
				}
				end = offset + int64(start+len(data))
			}
			start += len(data) + pageSize
		}
	}

	if end < size {
		return file.Truncate(size)
	}
	return nil
}

func (u *unpacker) write(file *os.File, data []byte, offset int64) error {
	if err := u.reserve(int64(len(data))); err != nil {
		return err
	}
	_, err := file.WriteAt(data, offset)
	return err
}

// nonZeroPages returns the part of data before its first page of zeros.
func nonZeroPages(data []byte) []byte {
	for start := 0; start < len(data); start += pageSize {
		if isZero(data[start:min(start+pageSize, len(data))]) {
			return data[:start]
		}
	}
	return data
}

// reopen prepares a finished directory for more files, and notes the attributes that it has to get again. bsdtar and incremental backups
// have the entry of a directory long before its files.
func (d *openDir) reopen() error {
	st, err := statAt(d.handle, "", false)
	if err != nil {
		return err
	}
	d.entry = &st.Entry
	d.entry.Extended, err = readXattrs(d.handle)
	if err != nil {
		return err
	}

	if strings.Contains(d.entry.Extended, strconv.Quote(defaultACL)) {
		if err := unix.Fremovexattr(int(d.handle.Fd()), defaultACL); err != nil {
			return err
		}
	}
	return d.handle.Chmod(0o700)
}

// replace calls create, which must fail if the name exists. As in tar, the last entry of a name wins.
func (d *openDir) replace(base string, create func() error) error {
	if err := create(); !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := erase.File(erase.Unfinished, d.root, base); err != nil {
		return badArchive("%w", err)
	}
	return create()
}

// finish gives a name in the directory its attributes. The owner comes first, since chown clears setuid bits and capabilities.
func (d *openDir) finish(base string, entry Entry) error {
	if err := d.setOwnerAndMode(base, entry); err != nil {
		return err
	}
	if entry.Extended != "" {
		if err := setXattrs(d.handle, base, entry); err != nil {
			return err
		}
	}
	return SetTime(d.handle, base, entry)
}
