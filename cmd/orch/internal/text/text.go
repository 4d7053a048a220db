// Package text reads text files as editors and shells save them: in UTF-8 or UTF-16, with or without a byte-order mark, and with any
// line ends.
package text

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// MaxSize is the size in bytes of the largest text that [Read] accepts.
const MaxSize = 1 << 20

// ReadFile reads the named file as [Read] does. Its errors leave out the name, which may be a token that was given in place of a
// file.
func ReadFile(name string) (string, error) {
	var s string
	f, err := os.Open(name)
	if err == nil {
		defer f.Close()
		s, err = Read(f)
	}
	var of *fs.PathError
	if errors.As(err, &of) {
		err = of.Err
	}
	return s, err
}

// Read reads all of r and decodes it. A text over MaxSize is an error.
func Read(r io.Reader) (string, error) {
	b, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err != nil {
		return "", err
	}
	if len(b) > MaxSize {
		return "", fmt.Errorf("input exceeds the limit of %d bytes", MaxSize)
	}
	return Decode(b)
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Decode decodes UTF-8, with or without a byte-order mark, and UTF-16 with one, which
// PowerShell writes. Lines end with "\n" in the result, whatever they end with in b. The
// error names the line that is not text, but does not repeat it, since it may be secret.
func Decode(b []byte) (string, error) {
	s := string(b)
	switch {
	case strings.HasPrefix(s, "\xff\xfe"):
		s = decodeUTF16(b[2:], binary.LittleEndian)
	case strings.HasPrefix(s, "\xfe\xff"):
		s = decodeUTF16(b[2:], binary.BigEndian)
	default:
		s = strings.TrimPrefix(s, "\ufeff")
	}
	s = lineEnds.Replace(s)
	bad := strings.IndexByte(strings.ToValidUTF8(s, "\x00"), 0)
	if bad < 0 {
		return s, nil
	}
	line := 1 + strings.Count(s[:bad], "\n")
	if s[bad] == 0 {
		return "", fmt.Errorf("line %d contains a NUL byte: save the file as UTF-8", line)
	}
	return "", fmt.Errorf("line %d is not valid UTF-8 or UTF-16 (it may be Windows-1252): save the file as UTF-8", line)
}

// decodeUTF16 returns b as UTF-8. What is not UTF-16 becomes a byte that is not UTF-8.
func decodeUTF16(b []byte, order binary.ByteOrder) string {
	units := make([]uint16, 0, len(b)/2+1)
	for ; len(b) > 1; b = b[2:] {
		units = append(units, order.Uint16(b))
	}
	if len(b) > 0 { // half a character
		units = append(units, utf8.RuneError)
	}
	return strings.ReplaceAll(string(utf16.Decode(units)), string(utf8.RuneError), "\xff")
}
