package text_test

import (
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/api/text"
)

// encodeUTF16 encodes s with a byte-order mark.
func encodeUTF16(s string, bigEndian bool) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + s)) {
		if bigEndian {
			b = append(b, byte(unit>>8), byte(unit))
		} else {
			b = append(b, byte(unit), byte(unit>>8))
		}
	}
	return string(b)
}

func TestReadFile(t *testing.T) {
	const want = "GREETING=Grüße 🐳\nB=2\n"
	for name, saved := range map[string]string{
		"UTF-8":                     want,
		"UTF-8 with its mark":       "\ufeff" + want,
		"Windows line ends":         strings.ReplaceAll(want, "\n", "\r\n"),
		"old Mac line ends":         strings.ReplaceAll(want, "\n", "\r"),
		"UTF-16 of PowerShell":      encodeUTF16(strings.ReplaceAll(want, "\n", "\r\n"), false),
		"UTF-16, big end first":     encodeUTF16(want, true),
		"a replacement character":   "\ufffd\n" + want,
		"different ends of lines":   "GREETING=Grüße 🐳\rB=2\r\n",
		"as large as a file can be": strings.Repeat("x", text.MaxSize-len(want)-1) + "\n" + want,
	} {
		file := filepath.Join(t.TempDir(), "saved")
		testkit.Write(t, file, saved)
		got, err := text.ReadFile(file)
		if err != nil || got[max(0, len(got)-len(want)):] != want {
			t.Errorf("%s: got %.40q (%v), want %q", name, got, err, want)
		}
	}
}

// TestNotText wants errors that name the line, and do not repeat what is in it.
func TestNotText(t *testing.T) {
	for name, c := range map[string]struct{ saved, want string }{
		"Windows-1252": {"A=1\r\nPASSWORD=Gr\xfc\xdfe\r\n",
			"line 2 is not valid UTF-8 or UTF-16 (it may be Windows-1252): save the file as UTF-8"},
		"a program": {"\x7fELF\x02\x01\x01\x00\x00", "line 1 contains a NUL byte: save the file as UTF-8"},
		"UTF-16 without a mark": {encodeUTF16("PASSWORD", false)[2:],
			"line 1 contains a NUL byte: save the file as UTF-8"},
		"half a character": {encodeUTF16("A=1\nPASSWORD", false)[:15],
			"line 2 is not valid UTF-8 or UTF-16 (it may be Windows-1252): save the file as UTF-8"},
		"half a pair": {encodeUTF16("🐳", false)[:4],
			"line 1 is not valid UTF-8 or UTF-16 (it may be Windows-1252): save the file as UTF-8"},
		"too large": {strings.Repeat("A=1\n", text.MaxSize/4) + "B", "input exceeds the limit of 1048576 bytes"},
	} {
		got, err := text.Read(strings.NewReader(c.saved))
		if err == nil || err.Error() != c.want {
			t.Errorf("%s: got %.40q, %v, want %s", name, got, err, c.want)
		}
	}
}

func TestNoSuchFile(t *testing.T) {
	if _, err := text.ReadFile("/nosuch/file"); err == nil || err.Error() != "no such file or directory" {
		t.Errorf("got %v, want it without the name", err)
	}
}
