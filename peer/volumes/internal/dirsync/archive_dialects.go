package dirsync

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"io"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
)

// This file reads what only some tar programs write.

const (
	typeGNULabel   = 'V' // the name of the archive
	typeGNUDumpDir = 'D' // a directory of an incremental backup, whose content lists its files

	libarchiveXattrPrefix = "LIBARCHIVE.xattr." // of the PAX record in which bsdtar encodes an extended attribute
	appleDoubleMagic      = "\x00\x05\x16\x07"
)

// decompress returns a buffered reader for the tar archive in r. If that is compressed, rest has what follows the compressed data.
func decompress(r io.Reader) (archive, rest io.Reader, err error) {
	// bsdtar pads the compressed data with any number of zeros. A few more make sure that they are as long as a header; see [unpadded].
	input := bufio.NewReaderSize(io.MultiReader(r, bytes.NewReader(zeros[:10])), ioSize)
	magic, err := input.Peek(4)
	if err != nil {
		return nil, nil, badArchive("%w", err)
	}

	var plain io.Reader
	switch {
	case string(magic[:2]) == "\x1f\x8b":
		plain, err = gzip.NewReader(input)
	case string(magic) == "\x28\xb5\x2f\xfd", string(magic) == "\x50\x2a\x4d\x18": // pzstd begins with a skippable frame
		plain, err = zstd.NewReader(input, zstd.WithDecoderConcurrency(1)) // starts no goroutines, and so needs no Close
	default:
		return input, input, nil
	}
	if err != nil {
		return nil, nil, badArchive("%w", err)
	}
	return unpadded{plain}, input, nil
}

// unpadded ends a decompressor's output where a verified part of its input is not followed by the header of another.
type unpadded struct{ io.Reader }

func (u unpadded) Read(p []byte) (int, error) {
	n, err := u.Reader.Read(p)
	if errors.Is(err, gzip.ErrHeader) || errors.Is(err, zstd.ErrMagicMismatch) {
		return n, io.EOF
	}
	return n, err
}

// checkComplete refuses a directory of an incremental backup of GNU tar, unless the backup has all of its files.
func checkComplete(header *tar.Header, content io.Reader) error {
	if header.Typeflag != typeGNUDumpDir {
		content = strings.NewReader(header.PAXRecords["GNU.dumpdir"])
	}

	// Each name ends with a zero byte, and begins with N if the file is left out.
	listing := bufio.NewReaderSize(content, pageSize)
	for {
		name, err := listing.ReadSlice(0)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return badArchive("%w", err)
		case name[0] == 'N':
			return badArchive("this incremental backup lacks the file %.300q", name[1:len(name)-1])
		}
	}
}

// xattrsIn returns the extended attributes in a header that mean something on this machine.
func xattrsIn(header *tar.Header) (map[string][]byte, error) {
	xattrs := map[string][]byte{}
	for key, value := range header.PAXRecords {
		if name, ok := strings.CutPrefix(key, libarchiveXattrPrefix); ok && isPortableXattr(name) {
			name, nameErr := url.PathUnescape(name)
			decoded, valueErr := base64.RawStdEncoding.DecodeString(strings.TrimRight(value, "="))
			if err := errors.Join(nameErr, valueErr); err != nil {
				return nil, badArchive("extended attribute %.300q: %w", key, err)
			}
			xattrs[name] = decoded
		}

		// bsdtar repeats each attribute for GNU tar, but with its own escapes in the name.
		name, ok := strings.CutPrefix(key, xattrPrefix)
		_, isRepeated := header.PAXRecords[libarchiveXattrPrefix+name]
		if ok && !isRepeated && isPortableXattr(name) {
			xattrs[xattrUnescaper.Replace(name)] = []byte(value)
		}
	}
	return xattrs, nil
}

// isPortableXattr reports whether an extended attribute means something on this machine. Those that macOS adds have no namespace of Linux.
func isPortableXattr(name string) bool {
	namespace, _, _ := strings.Cut(name, ".")
	return slices.Contains([]string{"user", "trusted", "security", "system"}, namespace) && !slices.Contains(localXattrs, name)
}

// dropAppleDouble removes the previous entry if the tar of macOS has made it up. That tar puts the attributes of NAME into an AppleDouble
// file ._NAME, directly before NAME and with the same time. Programs would take such a file for one of their own.
func (u *unpacker) dropAppleDouble(header *tar.Header) error {
	previous := u.previous
	if previous == nil || previous.Typeflag != tar.TypeReg || !u.mayBeFromMac(header) {
		return nil
	}
	base := path.Base(previous.Name)
	described, hasPrefix := strings.CutPrefix(base, "._")
	describesNext := hasPrefix && path.Join(path.Dir(previous.Name), described) == path.Clean(header.Name)
	if !describesNext || header.ModTime.Sub(previous.ModTime).Abs() > time.Second {
		return nil
	}

	dir := u.current().root
	file, err := dir.Open(base)
	if err != nil {
		return err
	}
	defer file.Close()

	magic, err := io.ReadAll(io.LimitReader(file, int64(len(appleDoubleMagic))))
	if err != nil || string(magic) != appleDoubleMagic {
		return err
	}
	return erase.File(erase.Scratch, dir, base)
}

// mayBeFromMac reports whether the tar of macOS may have written a header. In other archives, AppleDouble files are data, as on a file
// server.
func (u *unpacker) mayBeFromMac(header *tar.Header) bool {
	for key := range header.PAXRecords {
		if strings.Contains(key, ".xattr.com.apple.") {
			return true
		}
	}

	// An export begins with the top directory, and has no names of owners.
	mayBeExport := u.first.Name == "./" && header.Uname == ""
	return !mayBeExport && header.Format != tar.FormatGNU
}
