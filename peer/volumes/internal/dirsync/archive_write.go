package dirsync

import (
	"archive/tar"
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	tarBlock    = 512
	xattrPrefix = "SCHILY.xattr." // of the PAX record for an extended attribute

	// minHole is the size from which a hole is left out of an archive. Smaller ones are written as zeros, because BusyBox cannot unpack
	// sparse entries. [ReadArchive] restores both kinds.
	minHole = 16 << 20
	// maxExtents limits the sparse map of one file, since readers refuse large ones.
	maxExtents = 16 << 10
)

// The key of a PAX record ends at the first equals sign, so GNU tar escapes it in the names of extended attributes.
var (
	xattrEscaper   = strings.NewReplacer("%", "%25", "=", "%3D")
	xattrUnescaper = strings.NewReplacer("%25", "%", "%3D", "=")
)

// ErrChanged says that a tree has changed while [WriteArchive] was reading it.
var ErrChanged = errors.New("the files changed while they were read")

// WriteArchive writes the tree at root as a tar archive, with all that a sync would send. The archive gets its end marker only if the tree
// has not changed meanwhile, and confirm returns nil afterwards.
func WriteArchive(w io.Writer, root *os.Root, confirm func() error) error {
	archive := archiveWriter{out: bufio.NewWriterSize(w, ioSize), firstNames: map[uint64]string{}}
	seen := newFingerprint()
	err := walk(root, writersStopped, func(dir *directory, base, name string, st fileStat) error {
		seen.add(name, st)
		return archive.add(dir, base, name, st)
	})

	var current string
	if err == nil {
		current, err = Fingerprint(root)
	}
	if isMoved(err) || err == nil && current != seen.String() {
		return ErrChanged
	}
	if err != nil {
		return err
	}
	if err := confirm(); err != nil {
		return err
	}

	if _, err := archive.out.Write(zeros[:2*tarBlock]); err != nil {
		return err
	}
	return archive.out.Flush()
}

// archiveWriter writes the entries of an archive. Package tar only encodes their headers, since it cannot write sparse files.
type archiveWriter struct {
	out        *bufio.Writer
	firstNames map[uint64]string // by ID, the name in the archive of each file that has several
}

// add writes the entry for one path.
func (a archiveWriter) add(dir *directory, base, name string, st fileStat) error {
	header := headerOf(name, st.Entry)
	if first := a.firstNames[st.id]; first != "" {
		header.Typeflag = tar.TypeLink
		header.Linkname = first
		return a.writeHeader(header, nil)
	}
	if st.hasHardLinks && !st.Mode.IsDir() {
		a.firstNames[st.id] = header.Name
	}

	if st.isSpecial() || st.mount {
		entry, err := dir.entry(base, st)
		if err != nil {
			return err
		}
		header.Linkname = entry.Link
		return a.writeHeader(header, nil)
	}

	file, err := dir.open(base, st.id)
	if err != nil {
		return err
	}
	defer file.Close()
	return a.addOpen(header, file, st)
}

// addOpen writes the entry for a regular file or a directory.
func (a archiveWriter) addOpen(header *tar.Header, file *os.File, st fileStat) error {
	xattrs, err := xattrsOf(file)
	if err != nil {
		return fmt.Errorf("%s: %w", file.Name(), err)
	}
	for name, value := range xattrs {
		header.PAXRecords[xattrPrefix+xattrEscaper.Replace(name)] = string(value)
		if key := aclRecords[name]; key != "" {
			header.PAXRecords[key], err = formatACL(value)
			if err != nil {
				return fmt.Errorf("%s: %w", file.Name(), err)
			}
		}
	}

	extents := extentsOf(file, st)
	for _, e := range extents {
		header.Size += e.length
	}
	var sparseMap []extent
	if header.Size < st.Size {
		sparseMap = extents
	}
	if err := a.writeHeader(header, sparseMap); err != nil {
		return err
	}

	for _, e := range extents {
		n, err := a.out.ReadFrom(io.NewSectionReader(file, e.offset, e.length))
		if err != nil {
			return err
		}
		if n < e.length {
			return errMoved
		}
	}
	padding := -header.Size & (tarBlock - 1)
	_, err = a.out.Write(zeros[:padding])
	return err
}

// An extent is a range of a file whose bytes are in the archive.
type extent struct{ offset, length int64 }

// extentsOf returns the ranges between the large holes of a file. The last one ends where the file does, so it may be empty.
func extentsOf(file *os.File, st fileStat) (extents []extent) {
	var start int64
	mayHaveHole := st.Size-st.allocated >= minHole
	for offset := int64(0); mayHaveHole && offset < st.Size; {
		holeStart, err := file.Seek(offset, unix.SEEK_HOLE)
		if err != nil {
			break // the rest is read like data
		}

		holeEnd := min(nextData(file, holeStart), st.Size)
		if holeEnd-holeStart >= max(minHole, st.Size/maxExtents) {
			extents = append(extents, extent{start, holeStart - start})
			start = holeEnd
		}
		offset = max(holeEnd, offset+1)
	}
	return append(extents, extent{start, st.Size - start})
}

// tarTypes maps the types of files to those of tar entries.
var tarTypes = map[fs.FileMode]byte{
	0: tar.TypeReg, fs.ModeDir: tar.TypeDir, fs.ModeSymlink: tar.TypeSymlink, fs.ModeNamedPipe: tar.TypeFifo,
	fs.ModeDevice: tar.TypeBlock, fs.ModeDevice | fs.ModeCharDevice: tar.TypeChar,
}

// headerOf returns the header for a path, without its size, link target and extended attributes.
func headerOf(name string, e Entry) *tar.Header {
	if name != "." {
		name = "./" + name
	}
	if e.Mode.IsDir() {
		name += "/"
	}

	mode := int64(e.Mode.Perm())
	for flag, bit := range map[fs.FileMode]int64{fs.ModeSetuid: unix.S_ISUID, fs.ModeSetgid: unix.S_ISGID, fs.ModeSticky: unix.S_ISVTX} {
		if e.Mode&flag != 0 {
			mode |= bit
		}
	}
	return &tar.Header{
		Format: tar.FormatPAX, PAXRecords: map[string]string{},
		Typeflag: tarTypes[e.Mode.Type()], Name: name, Mode: mode, Uid: int(e.UID), Gid: int(e.GID), ModTime: e.ModTime(),
		Devmajor: int64(unix.Major(e.Device)), Devminor: int64(unix.Minor(e.Device)),
	}
}

// writeHeader writes the header of an entry. The sparse map is nil unless holes are left out.
func (a archiveWriter) writeHeader(header *tar.Header, sparseMap []extent) error {
	// BusyBox ignores the PAX records for numbers that exceed their fields, but it reads GNU's binary numbers.
	needsGNU := sparseMap != nil || header.Size >= 1<<33 || max(header.Uid, header.Gid) >= 1<<21
	if !needsGNU {
		return tar.NewWriter(a.out).WriteHeader(header)
	}

	header.PAXRecords["path"] = header.Name // keeps a long name out of the field that has the sparse map
	var encoded bytes.Buffer
	if err := tar.NewWriter(&encoded).WriteHeader(header); err != nil {
		return err
	}

	lastBlock := encoded.Bytes()[encoded.Len()-tarBlock:]
	encoded.Write(convertToGNU(lastBlock, header, sparseMap))
	_, err := encoded.WriteTo(a.out)
	return err
}

// convertToGNU rewrites a header block in the format of GNU tar, and returns the blocks with the part of the sparse map that does not fit.
// The offsets are those of struct oldgnu_header and struct sparse_header in GNU tar's manual.
func convertToGNU(block []byte, header *tar.Header, sparseMap []extent) (extension []byte) {
	copy(block[257:], "ustar  \x00")
	putNumber(block[108:116], int64(header.Uid))
	putNumber(block[116:124], int64(header.Gid))
	putNumber(block[124:136], header.Size)

	if sparseMap != nil {
		block[156] = tar.TypeGNUSparse
		last := sparseMap[len(sparseMap)-1]
		putNumber(block[483:495], last.offset+last.length)

		for rest := putExtents(block[386:483], sparseMap); len(rest) > 0; {
			next := make([]byte, tarBlock)
			rest = putExtents(next[:505], rest)
			extension = append(extension, next...)
		}
	}

	checksum := block[148:156]
	copy(checksum, "        ")
	sum := 0
	for _, b := range block {
		sum += int(b)
	}
	copy(checksum, fmt.Sprintf("%06o\x00", sum))
	return extension
}

// putExtents stores as many extents as fit in field, and returns the others. The last byte of field says whether there are any.
func putExtents(field []byte, extents []extent) []extent {
	for ; len(field) > 1 && len(extents) > 0; field = field[24:] {
		putNumber(field[:12], extents[0].offset)
		putNumber(field[12:24], extents[0].length)
		extents = extents[1:]
	}
	if len(extents) > 0 {
		field[0] = 1
	}
	return extents
}

// putNumber stores a number in a field of at least 8 bytes, in GNU's binary encoding.
func putNumber(field []byte, n int64) {
	clear(field)
	binary.BigEndian.PutUint64(field[len(field)-8:], uint64(n))
	field[0] |= 0x80
}
