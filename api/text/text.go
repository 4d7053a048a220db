// Package text reads text files as editors and shells save them: in UTF-8 or UTF-16, with or without a byte-order mark, and with any
// line ends.
package text

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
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
	if of, ok := errors.AsType[*fs.PathError](err); ok {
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

// Decode decodes UTF-8, with or without a byte-order mark, and UTF-16 with one, which PowerShell writes. Lines end with "\n" in the
// result, whatever they end with in b.
//
// The error names the first line that is not text, but does not repeat it, since it may be secret. The result is complete even then, for
// formats that allow any bytes in a comment. Use [IsGarbled] to check their values.
func Decode(b []byte) (string, error) {
	s, _, _ := transform.String(unicode.BOMOverride(transform.Nop), string(b)) // these decoders never fail
	s = lineEnds.Replace(s)

	bad := strings.IndexAny(s, garbled)
	if utf8.Valid(b) { // a replacement character is then the author's own
		bad = strings.IndexByte(s, 0)
	}
	if bad < 0 {
		return s, nil
	}

	line := 1 + strings.Count(s[:bad], "\n")
	if s[bad] == 0 {
		return s, fmt.Errorf("line %d contains a NUL byte: save the file as UTF-8", line)
	}
	return s, fmt.Errorf("line %d is %w", line, ErrEncoding)
}

// ErrEncoding is the cause of garbled text.
var ErrEncoding = errors.New("not valid UTF-8 or UTF-16 (it may be Windows-1252): save the file as UTF-8")

// garbled has the characters that show a wrong encoding. In package strings, U+FFFD also matches any byte that is not UTF-8.
const garbled = "\x00\ufffd"

// IsGarbled reports whether a part of a text for which [Decode] has failed is affected.
func IsGarbled(part string) bool { return strings.ContainsAny(part, garbled) }
