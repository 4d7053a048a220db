package backup

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// TestFormatOne restores files of format 1 as they were first written. They must never be made anew.
func TestFormatOne(t *testing.T) {
	for name, passphrase := range map[string]string{"format-1.orch": "", "format-1.orch.age": "open sesame"} {
		b, err := Load("testdata/"+name, passphrase)
		testkit.Must(t, err)
		checkExample(t, b)
	}
}

func encoded(t testing.TB, b *Backup, passphrase string) []byte {
	content, err := Encode(b, passphrase)
	testkit.Must(t, err)
	return content
}

func TestEachDamageIsNoticed(t *testing.T) {
	b := example(t)
	b.Records = b.Records[:1]
	for _, passphrase := range []string{"", "open sesame"} {
		content := encoded(t, b, passphrase)
		if got, err := Decode(bytes.NewReader(content), passphrase); !reflect.DeepEqual(got, b) {
			t.Fatalf("got %+v and %v, want %+v", got, err, b)
		}
		for i := range len(content) - 1 { // a plain file may lose its last newline
			flipped := slices.Clone(content)
			flipped[i] ^= 0x40
			for what, bad := range map[string][]byte{"cut off": content[:i], "changed": flipped} {
				_, err := Decode(bytes.NewReader(bad), passphrase)
				if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNoBackup) && !errors.Is(err, ErrWrongPassphrase) {
					t.Errorf("passphrase %q, %s at byte %d: got %v, want an error that says so", passphrase, what, i, err)
				}
			}
		}
	}
}

func TestDecode(t *testing.T) {
	plain, sealed := string(encoded(t, example(t), "")), string(encoded(t, example(t), "open sesame"))
	for _, c := range []struct{ name, content, passphrase, want string }{
		{"CRLF", strings.ReplaceAll(plain, "\n", "\r\n"), "", "<nil>"},
		{"a greeting before it", "Welcome!\nRun orch-backup daily.\n" + plain, "", "<nil>"},
		{"a greeting before an encrypted one", "\x1b[0m" + sealed, "open sesame", "<nil>"},
		{"no passphrase", sealed, "", "--passphrase-file"},
		{"wrong passphrase", sealed, "open barley", "the passphrase is wrong"},
		{"later format", strings.Replace(plain, "1", "2", 1), "", "format 2, but this version of orch reads format 1"},
		{"empty", "", "", "not a backup"},
		{"no key", string(encoded(t, &Backup{}, "")), "", "the cluster key is missing"},
	} {
		if _, err := Decode(strings.NewReader(c.content), c.passphrase); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", c.name, err, c.want)
		}
	}
	if strings.Contains(sealed, oldKey.Token()) {
		t.Error("the encrypted file shows the key")
	}
}

// FuzzDecode gives Decode any file, and any text with a right checksum. What it accepts can be rebuilt without a panic.
func FuzzDecode(f *testing.F) {
	lines := bytes.Split(encoded(f, example(f), ""), []byte("\n"))
	f.Add(lines[1])
	f.Add(encoded(f, example(f), "open sesame"))
	f.Fuzz(func(t *testing.T, content []byte) {
		framed := fmt.Appendf(nil, "%s\n%s\n", lines[0], content)
		for _, file := range [][]byte{content, append(framed, sumLine(framed)...)} {
			b, err := Decode(bytes.NewReader(file), "open sesame")
			if err != nil {
				continue
			}
			recs, _, err := Rebuild(b, Founder{Node: founder, Seal: newKey.Seal, Now: now})
			if err == nil && len(recs) < 2 {
				t.Errorf("got %d records, want at least the founder and the origin", len(recs))
			}
		}
	})
}
