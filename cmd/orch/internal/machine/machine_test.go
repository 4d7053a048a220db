package machine

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

const factsOfMember = `ssh 192.0.2.9 50000 203.0.113.7 22
system Linux aarch64
hostname pi
boot b1
systemd
unit /etc/systemd/system/orch.service
load loaded
pid 42
setting ORCH_PORTS=7170
setting ORCH_NAME=early
command /usr/local/bin/orch start --discover --name=pi --data-dir /srv/orch
package
program /usr/local/bin/orch
dir /srv/orch
cluster c1
docker 26.1.5+dfsg1 /var/lib/docker Debian GNU/Linux 13 (trixie)
listens tcp 0016
listens udp 1C03
address eth0 10.0.0.2
address eth0 2001:db8::2
route 10.0.0.2
clock 1090
`

func TestParseFacts(t *testing.T) {
	got, err := parseFacts("root@pi", factsOfMember, time.Unix(1000, 5e8))
	testkit.Must(t, err)
	own := netip.MustParseAddr("10.0.0.2")
	want := Facts{
		Name: "root@pi", Hostname: "pi", Boot: "b1", OS: "linux", Arch: "arm64", Systemd: true, Ahead: 90 * time.Second,
		Docker: &Docker{Version: "26.1.5+dfsg1"}, Listens: []Port{{22, "tcp"}, {7171, "udp"}},
		Interfaces: map[string]netip.Addr{"": own, "eth0": own}, Addresses: []netip.Addr{own, netip.MustParseAddr("203.0.113.7")},
		Program: ProgramPath, Unit: UnitPath, Command: "/usr/local/bin/orch start --discover --name=pi --data-dir /srv/orch",
		Settings: Settings{"ORCH_PORTS": "7170", "ORCH_NAME": "pi", "ORCH_DISCOVER": "", "ORCH_DATA_DIR": "/srv/orch"},
		DataDir:  "/srv/orch", Cluster: "c1", PID: 42,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	for line, want := range map[string]*Docker{
		"": nil, "docker": {}, "docker  ": {},
		"docker 27.2.0 /var/snap/docker/common/var-lib-docker Ubuntu Core 22":  {Version: "27.2.0", Snap: true},
		"docker 28.0.1 /var/lib/docker Raspbian\nignores memory\n\nengine arm": {Version: "28.0.1", Arch: "arm", NoMemoryLimit: true},
	} {
		if got, _ := parseFacts("", "system Linux x86_64\nclock 1\n"+line, time.Time{}); !reflect.DeepEqual(got.Docker, want) {
			t.Errorf("%q: got %+v, want %+v", line, got.Docker, want)
		}
	}
	for _, text := range []string{"", "This account is not available.\n", "system Linux x86_64\nhostname cut"} {
		if _, err := parseFacts("", text, time.Time{}); err == nil {
			t.Errorf("%q: got no error, want one", text)
		}
	}
}

func FuzzParseFacts(f *testing.F) {
	f.Add(factsOfMember)
	f.Fuzz(func(t *testing.T, text string) {
		facts, err := parseFacts("m", text, time.Unix(0, 0))
		if err == nil && (facts.OS == "" || len(facts.Settings.Ports()) < 3) {
			t.Errorf("got %+v, want a system and its ports", facts)
		}
	})
}

func TestSettings(t *testing.T) {
	for _, c := range []struct {
		settings   Settings
		api, ports string
		token      bool
	}{
		{nil, "127.0.0.1:7070", "[7070/tcp 7071/tcp 7071/udp 7072/tcp]", false},
		{Settings{"ORCH_PORTS": "8000", "ORCH_PEER_PORT": "9"}, "127.0.0.1:8000", "[8000/tcp 8001/tcp 8001/udp 9/tcp]", false},
		{Settings{"ORCH_API": ":7080"}, "127.0.0.1:7080", "[7080/tcp 7071/tcp 7071/udp 7072/tcp]", true},
		{Settings{"ORCH_API": "https://10.0.0.2:7070/"}, "10.0.0.2:7070", "[7070/tcp 7071/tcp 7071/udp 7072/tcp]", true},
		{Settings{"ORCH_API": "unix:///run/orch.sock"}, "unix:///run/orch.sock", "[7071/tcp 7071/udp 7072/tcp]", false},
	} {
		token := strings.Contains(Facts{Settings: c.settings}.Shell(), "ORCH_TOKEN_FILE")
		if api, ports := c.settings.API(), fmt.Sprint(c.settings.Ports()); api != c.api || ports != c.ports || token != c.token {
			t.Errorf("%v: got %s, %s and token %v, want %s, %s and %v", c.settings, api, ports, token, c.api, c.ports, c.token)
		}
	}
}

func TestWithoutJSON(t *testing.T) {
	for text, want := range map[string]string{
		`{"code":"not_ready","detail":"node n1 is not ready"} (exit status 7)`: "node n1 is not ready",
		"sh: orch: not found": "sh: orch: not found",
	} {
		if got := withoutJSON(errors.New(text)).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// programFor returns the smallest file that looks like a program for a processor, with one segment of that type.
func programFor(t testing.TB, processor elf.Machine, segment elf.ProgType) []byte {
	t.Helper()
	var b bytes.Buffer
	h := elf.Header64{Type: uint16(elf.ET_EXEC), Machine: uint16(processor), Version: 1, Phoff: 64, Ehsize: 64, Phentsize: 56, Phnum: 1}
	copy(h.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	testkit.Must(t, binary.Write(&b, binary.LittleEndian, h))
	testkit.Must(t, binary.Write(&b, binary.LittleEndian, elf.Prog64{Type: uint32(segment)}))
	return b.Bytes()
}

func archiveOf(t testing.TB, name string, content []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	packed := gzip.NewWriter(&b)
	files := tar.NewWriter(packed)
	testkit.Must(t, files.WriteHeader(&tar.Header{Name: name, Size: int64(len(content))}))
	_, err := files.Write(content)
	testkit.Must(t, errors.Join(err, files.Close(), packed.Close()))
	return b.Bytes()
}

func TestSource(t *testing.T) {
	const amd, arm = "orch_0.4.0_linux_amd64.tar.gz", "orch_0.4.0_linux_arm64.tar.gz"
	static, dynamic := programFor(t, elf.EM_X86_64, elf.PT_LOAD), programFor(t, elf.EM_X86_64, elf.PT_INTERP)
	other := programFor(t, elf.EM_AARCH64, elf.PT_LOAD)
	archive := archiveOf(t, "./orch", other)
	type files = map[string][]byte
	for _, c := range []struct {
		name, os, arch string
		self           []byte
		dir            files // nil without --from
		want           []byte
		says           string
	}{
		{"itself", "linux", "amd64", static, nil, static, ""},
		{"itself beside other archives", "linux", "amd64", static, files{arm: archive}, static, ""},
		{"not static", "linux", "amd64", dynamic, nil, nil, "is not statically linked (build with CGO_ENABLED=0), so " + amd + " is required"},
		{"another system", "darwin", "amd64", static, nil, nil, "is for darwin/amd64, so " + amd + " is required"},
		{"another processor", "linux", "arm64", static, files{}, nil, "/" + arm},
		{"an archive", "darwin", "arm64", nil, files{arm: archive}, other, ""},
		{"its checksum", "linux", "arm64", nil,
			files{arm: archive, "checksums.txt": fmt.Appendf(nil, "\ufeff%X *%s\r\n", sha256.Sum256(archive), arm)}, other, ""},
		{"a wrong checksum", "linux", "arm64", nil,
			files{arm: archive, "checksums.txt": []byte("00  " + arm)}, nil, "does not match checksums.txt"},
		{"cut short", "linux", "arm64", nil, files{arm: archive[:len(archive)-4]}, nil, "unexpected EOF"},
		{"no program", "linux", "arm64", nil, files{arm: archiveOf(t, "bin/orch", other)}, nil, "no top-level file named orch"},
		{"a wrong name", "linux", "amd64", static, files{amd: archive}, nil, "the binary in the archive is not for linux/amd64"},
		{"another version", "linux", "amd64", static, files{"orch_0.5.0_linux_amd64.tar.gz": archive}, nil, "but not " + amd},
	} {
		s := Source{Version: api.Version{Version: "0.4.0", OS: c.os, Arch: "amd64"}, Self: filepath.Join(t.TempDir(), "orch")}
		testkit.Write(t, s.Self, c.self)
		if c.dir != nil {
			s.Dir = t.TempDir()
		}
		for name, content := range c.dir {
			testkit.Write(t, filepath.Join(s.Dir, name), content)
		}
		switch got, err := s.For(c.arch); {
		case c.want != nil && (err != nil || got.Digest != fmt.Sprintf("%x", sha256.Sum256(c.want))):
			t.Errorf("%s: got %v or another program, want the program", c.name, err)
		case c.want == nil && (err == nil || !strings.Contains(err.Error(), c.says) || exit.Hint(err) == ""):
			t.Errorf("%s: got %v, want %q and a hint", c.name, err, c.says)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(archiveOf(f, "orch", programFor(f, elf.EM_X86_64, elf.PT_LOAD)))
	f.Fuzz(func(t *testing.T, archive []byte) {
		if file, err := unpack(archive); err == nil && checkProgram(file, "amd64") == nil && !bytes.HasPrefix(file, []byte(elf.ELFMAG)) {
			t.Errorf("got the program %q, want an error", file)
		}
	})
}
