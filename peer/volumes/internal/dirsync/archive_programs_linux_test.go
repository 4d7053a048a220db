package dirsync_test

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"

	// sharedACL is user::rwx,user:0:rw-,group::---,group:4242:r--,mask::rw-,other::---. Every host has a name for the user, and none for
	// the group.
	sharedACL = "\x02\x00\x00\x00" + "\x01\x00\x07\x00\xff\xff\xff\xff" + "\x02\x00\x06\x00\x00\x00\x00\x00" +
		"\x04\x00\x00\x00\xff\xff\xff\xff" + "\x08\x00\x04\x00\x92\x10\x00\x00" + "\x10\x00\x06\x00\xff\xff\xff\xff" +
		"\x20\x00\x00\x00\xff\xff\xff\xff"
)

// outputOf runs a shell command in a directory.
func outputOf(t *testing.T, dir, line string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command("sh", "-ec", line)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s", line, err, &stderr)
	}
	return out
}

// unpackAtData unpacks an archive for a volume that is mounted at /srv/data, and returns the directory.
func unpackAtData(t *testing.T, archive []byte) (string, error) {
	t.Helper()
	dir := t.TempDir()
	dest := dirsync.Destination{MountPaths: []string{"/srv/data"}}
	return dir, dirsync.ReadArchive(bytes.NewReader(archive), rootAt(t, dir), dest, func(int64) error { return nil })
}

// volumeAt creates the files of a volume that every tar can pack. Its times are whole seconds.
func volumeAt(t *testing.T, dir string) string {
	t.Helper()
	long := strings.Repeat("long/", 30) + "ünï"
	for _, name := range []string{"orders", "srv/data/nested", "a/file", "b/file", "c/file", long} {
		testkit.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o750))
		testkit.Write(t, filepath.Join(dir, name), name)
	}
	writeSparse(t, filepath.Join(dir, "holes"), 1<<20, 300<<10)
	testkit.Must(t, errors.Join(
		os.Link(filepath.Join(dir, "orders"), filepath.Join(dir, "a/second")),
		os.Symlink("orders", filepath.Join(dir, "link")),
		os.Chmod(dir, 0o710),
	))
	if os.Getuid() == 0 {
		testkit.Must(t, os.Chown(dir, 999, 998))
	}
	outputOf(t, dir, "find . -exec touch -h -d @1700000000 {} +")
	return dir
}

func TestReadArchiveOfEachProgram(t *testing.T) {
	testkit.Long(t)
	testkit.NeedPrograms(t, "tar", "busybox", "bsdtar", "zstd", "pzstd")
	host := t.TempDir()
	source := volumeAt(t, filepath.Join(host, "srv/data"))
	volumeAt(t, filepath.Join(host, "backup/store"))

	for _, line := range []string{
		"tar -cC srv/data .",
		"tar -c srv/data",
		"tar -c ./srv/data/",
		"tar -c srv",
		"tar -cP --transform 's,^,/,S' backup",
		"tar -c --format gnu --sparse --label nightly srv/data",
		"tar -c --format posix --sparse --label nightly srv/data",
		"tar -c --format posix --sparse-version 0.0 srv/data",
		"tar -c --format posix --sparse-version 0.1 srv/data",
		"tar -c --listed-incremental gnu.snar srv/data",
		"tar -c --listed-incremental posix.snar --format posix srv/data",
		"tar -c --acls --xattrs --selinux --gzip srv/data",
		"tar -c --zstd backup",
		"tar -c srv/data | zstd --long --no-check",
		"tar -c srv/data | pzstd -c",
		"tar -c srv/data | split -b 100000 --filter gzip",
		"tar -c srv/data | gzip; head -c 1 /dev/zero",
		"tar -c srv/data | zstd; head -c 1 /dev/zero",
		"busybox tar -c srv/data",
		"busybox tar -czC srv/data .",
		"bsdtar -cf - srv/data",
		"bsdtar -czf - -C srv/data .",
		"bsdtar -cf - --zstd --format pax backup/store",
	} {
		target, err := unpackAtData(t, outputOf(t, host, line))
		if err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		wantSameTree(t, line, target, source)
	}

	for line, want := range map[string]string{
		"tar -c --listed-incremental gnu.snar srv/data":                  "incremental backup lacks",
		"tar -c --listed-incremental posix.snar --format posix srv/data": "incremental backup lacks",
		"tar -c srv/data backup":                                         `directory "srv/data"`,
		"tar -cC srv data":                                               `directory "data"`,
		"tar -c srv/data | zstd | head -c -4":                            "invalid archive",
		"tar -c srv/data | zstd | head -c -40":                           "invalid archive",
		"tar -c srv/data | head -c 100000 | zstd":                        "ends before the archive is complete",
		"tar -cz srv/data; echo a line of some log":                      "more data follows",
		"tar -c --zstd srv/data; tar -c --zstd backup":                   "more data follows",
		"tar -c srv/data | busybox bzip2":                                "other than gzip or zstd",
	} {
		if _, err := unpackAtData(t, outputOf(t, host, line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", line, err, want)
		}
	}
}

func xattrOf(dir, file, name string) string {
	value := make([]byte, 1024)
	size, _ := unix.Getxattr(filepath.Join(dir, file), name, value)
	return string(value[:max(size, 0)])
}

func TestACLsSurviveEachProgram(t *testing.T) {
	testkit.Long(t)
	testkit.NeedPrograms(t, "tar", "bsdtar")
	host := t.TempDir()
	source := volumeAt(t, filepath.Join(host, "srv/data"))
	testkit.Need(t, "a file system with ACLs", unix.Setxattr(filepath.Join(source, "orders"), accessACL, []byte(sharedACL), 0))
	withDefault := []string{".", "a", "b", "c"} // their files have no ACL, and must not inherit one
	for _, dir := range withDefault {
		testkit.Must(t, unix.Setxattr(filepath.Join(source, dir), defaultACL, []byte(sharedACL), 0))
	}

	wantACLs := func(what, dir string) {
		t.Helper()
		wantSameTree(t, what, dir, source)
		for _, name := range withDefault {
			if got := xattrOf(dir, name, defaultACL); got != sharedACL {
				t.Errorf("%s: %s: got the default ACL %q, want %q", what, name, got, sharedACL)
			}
		}
	}

	for _, program := range []string{"tar --acls", "tar --xattrs", "tar --acls --xattrs", "bsdtar"} {
		target, err := unpackAtData(t, outputOf(t, host, program+" -cf - srv/data"))
		testkit.Must(t, err)
		wantACLs(program, target)
	}

	export := pack(t, source)
	target, err := unpackAtData(t, export)
	testkit.Must(t, err)
	wantACLs("an export", target)

	for _, flags := range []string{"--acls", "--acls --xattrs --xattrs-include=*"} {
		target := t.TempDir()
		runTar(t, export, append(strings.Fields(flags), "-xp", "-C", target)...)
		wantACLs("tar -x "+flags, target)
	}
}

func TestReadArchiveResolvesACLs(t *testing.T) {
	testkit.Need(t, "a file system with ACLs", unix.Setxattr(t.TempDir(), accessACL, []byte(sharedACL), 0))
	const rest = ",user::rwx,user:root:rw-\t#effective:rw-\ngroup::---\nmask::rw-\nother::---\n"
	for group, want := range map[string]string{
		"group:4242:r--":       "",
		"group:staff:r--:4242": "",
		"group:no-such:r--":    `unknown group "no-such"`,
		"group:4242":           "invalid entry",
		"mask:4242:r--":        "invalid entry",
	} {
		dir, err := unpackAtData(t, archiveOf(t, tar.Header{Name: "a", PAXRecords: map[string]string{"SCHILY.acl.access": group + rest}}))
		if want == "" && (err != nil || xattrOf(dir, "a", accessACL) != sharedACL) {
			t.Errorf("%s: got %q and %v, want %q", group, xattrOf(dir, "a", accessACL), err, sharedACL)
		}
		if want != "" && (!errors.Is(err, dirsync.ErrBadArchive) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want an invalid archive with %q", group, err, want)
		}
	}

	// The archive knows the ID of a name better than this host.
	records := map[string]string{"SCHILY.acl.access": "group:daemon:r--" + rest}
	dir, err := unpackAtData(t, archiveOf(t, tar.Header{Name: "owned", Gname: "daemon"}, tar.Header{Name: "a", PAXRecords: records}))
	testkit.Must(t, err)
	want := strings.Replace(sharedACL, "\x92\x10\x00\x00", string(binary.LittleEndian.AppendUint32(nil, uint32(os.Getgid()))), 1)
	if got := xattrOf(dir, "a", accessACL); got != want {
		t.Errorf("the group of an earlier file: got %q, want %q", got, want)
	}
}

func TestReadArchiveDecodesAttributesOfBSDTar(t *testing.T) {
	testkit.Long(t)
	testkit.NeedPrograms(t, "bsdtar")
	const name, value = "user.é=%", "\x00\n\xff"
	source := t.TempDir()
	testkit.Need(t, "a file system with extended attributes", unix.Setxattr(source, name, []byte(value), 0))

	for _, records := range []string{"ALL", "LIBARCHIVE"} {
		dir, err := unpackAtData(t, outputOf(t, source, "bsdtar -cf - --format pax --options xattrheader="+records+" ."))
		testkit.Must(t, err)
		names := make([]byte, 1024)
		size, err := unix.Listxattr(dir, names)
		testkit.Must(t, err)
		if got := xattrOf(dir, ".", name); got != value || bytes.Count(names[:size], []byte("user.")) != 1 {
			t.Errorf("%s: got %q among %q, want only %q", records, got, names[:size], value)
		}
	}
}

func namesIn(t *testing.T, dir string) string {
	t.Helper()
	var names []string
	testkit.Must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	}))
	return strings.Join(names[1:], " ")
}

const appleDouble = "\x00\x05\x16\x07\x00\x02\x00\x00Mac OS X        "

func TestReadArchiveDropsMetadataOfMacOS(t *testing.T) {
	provenance := map[string]string{"LIBARCHIVE.xattr.com.apple.provenance": "AQIA", "SCHILY.xattr.com.apple.provenance": "\x01\x02\x00"}
	double := func(name string) tar.Header { return tar.Header{Name: name, Linkname: appleDouble} }
	dir := func(name string) tar.Header {
		return tar.Header{Name: name, Typeflag: tar.TypeDir, PAXRecords: provenance}
	}
	file := func(name string) tar.Header { return tar.Header{Name: name, PAXRecords: provenance} }

	for name, tt := range map[string]struct {
		entries []tar.Header
		want    string
	}{
		"the top":        {[]tar.Header{double("._."), dir("./"), double("./._a"), dir("./a/"), double("./a/._b"), file("./a/b")}, "a a/b"},
		"a plain top":    {[]tar.Header{{Name: "./", Typeflag: tar.TypeDir}, double("./._a"), file("./a")}, "a"},
		"a mount path":   {[]tar.Header{double("srv/._data"), dir("srv/data/"), double("srv/data/._a"), file("srv/data/a")}, "a"},
		"an older macOS": {[]tar.Header{{Name: "./", Typeflag: tar.TypeDir}, double("./._a"), {Name: "./a", Uname: "me"}}, "a"},
		"other content":  {[]tar.Header{{Name: "._a", Linkname: "rows"}, file("a")}, "._a a"},
		"another file":   {[]tar.Header{double("._a"), file("b"), double("._c")}, "._a ._c b"},
		"another time":   {[]tar.Header{double("._a"), {Name: "a", ModTime: time.Unix(60, 0)}}, "._a a"},
		"GNU tar":        {[]tar.Header{double("._a"), {Name: "a", Format: tar.FormatGNU}}, "._a a"},
	} {
		target, err := unpackAtData(t, archiveOf(t, tt.entries...))
		if got := namesIn(t, target); got != tt.want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, tt.want)
		}
	}
}

func TestExportComesBackUnchanged(t *testing.T) {
	for _, files := range []string{"srv/data/orders", "backup/store/orders", "18/docker/base", "uploads/a", "._a a", "share/._a share/a"} {
		source := t.TempDir()
		for name := range strings.FieldsSeq(files) {
			testkit.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(source, name)), 0o750))
			testkit.Write(t, filepath.Join(source, name), appleDouble)
		}

		target, err := unpackAtData(t, pack(t, source))
		testkit.Must(t, err)
		wantSameTree(t, files, target, source)
	}
}
