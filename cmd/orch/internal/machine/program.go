package machine

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/text"
)

// maxProgram is how many bytes the program in an archive may have.
const maxProgram = 512 << 20

// A Program is an orch that can be sent to machines.
type Program struct {
	Digest string // its SHA-256
	packed []byte // in the format of gzip
}

// A Source finds the program of one version for each processor. It is not safe for concurrent use.
type Source struct {
	Version api.Version // that of this program, with its platform
	Self    string      // the file of this program
	Dir     string      // a directory with archives of make dist, or ""

	found map[string]*Program // by processor
}

// NewSource returns the source of this program, which has that version, and of the archives in dir, which may be "".
func NewSource(version api.Version, dir string) Source {
	return Source{Version: version, Self: thisProgram(), Dir: dir}
}

// thisProgram returns the file of this program.
func thisProgram() string {
	self, _ := os.Executable() // without it, reading the program fails
	return self
}

// For returns the program for Linux on a processor: from the archive in s.Dir if that is there, or else this program if it is static
// and of that platform. The error names the archive that is needed.
func (s *Source) For(arch string) (*Program, error) {
	if p := s.found[arch]; p != nil {
		return p, nil
	}
	file, err := s.read(arch)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed) // the level is valid
	_, err = w.Write(file)
	if err = errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("cannot compress the binary: %w", err)
	}
	if s.found == nil {
		s.found = map[string]*Program{}
	}
	s.found[arch] = &Program{Digest: fmt.Sprintf("%x", sha256.Sum256(file)), packed: packed.Bytes()}
	return s.found[arch], nil
}

func (s *Source) read(arch string) ([]byte, error) {
	suffix := "_linux_" + arch + ".tar.gz"
	name := "orch_" + s.Version.Version + suffix
	missing := func(format string, args ...any) error {
		return api.Errorf(api.Stale, format, args...).
			WithHint("download %s or build it with make dist, then specify its directory with --from DIR", name)
	}
	if s.Dir != "" {
		files, err := os.ReadDir(s.Dir)
		if err != nil {
			return nil, missing("--from: %v", err)
		}
		if slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == name }) {
			return readArchive(s.Dir, name, arch, files)
		}
		for _, f := range files { // whoever names this directory does not expect that another version is sent
			if strings.HasPrefix(f.Name(), "orch_") && strings.HasSuffix(f.Name(), suffix) {
				return nil, api.Errorf(api.Stale, "directory %s contains %s, but not %s", s.Dir, f.Name(), name).
					WithHint("orch installs only its own version; run the version of orch that you want on the hosts")
			}
		}
	}
	why := fmt.Errorf("is for %s/%s", s.Version.OS, s.Version.Arch)
	if s.Version.OS == "linux" && s.Version.Arch == arch {
		file, err := os.ReadFile(s.Self)
		if err != nil {
			return nil, fmt.Errorf("cannot read this binary: %w", err)
		}
		why = checkProgram(file, arch)
		if why == nil {
			return file, nil
		}
	}
	return nil, missing("this binary %v, so %s is required", why, filepath.Join(s.Dir, name))
}

// checkProgram returns an error unless file is a static program for a processor. Its text lacks a subject.
func checkProgram(file []byte, arch string) error {
	program, err := elf.NewFile(bytes.NewReader(file))
	switch {
	case err != nil || program.Machine != map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch]:
		return fmt.Errorf("is not for linux/%s", arch)
	case slices.ContainsFunc(program.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }):
		return errors.New("is not statically linked (build with CGO_ENABLED=0)")
	}
	return nil
}

// readArchive returns the program in the archive with that name, which is one of the files of dir.
func readArchive(dir, name, arch string, files []fs.DirEntry) ([]byte, error) {
	archive, err := os.ReadFile(filepath.Join(dir, name))
	for _, f := range files {
		if lower := strings.ToLower(f.Name()); err == nil && (strings.Contains(lower, "checksums") || lower == "sha256sums") {
			var list []byte
			list, err = os.ReadFile(filepath.Join(dir, f.Name()))
			if err == nil && !agrees(list, name, archive) {
				err = fmt.Errorf("checksum does not match %s", f.Name())
			}
		}
	}
	var file []byte
	if err == nil {
		file, err = unpack(archive)
	}
	if err == nil {
		if err = checkProgram(file, arch); err != nil {
			err = fmt.Errorf("the binary in the archive %w", err)
		}
	}
	if err != nil {
		return nil, api.Errorf(api.Stale, "%s: %v", filepath.Join(dir, name), err).WithHint("download or build the archive again")
	}
	return file, nil
}

// agrees reports whether a list in the format of sha256sum has no other checksum for the file with that name and content.
func agrees(list []byte, name string, content []byte) bool {
	decoded, _ := text.Decode(list) // the names of other files can have any bytes
	for line := range strings.Lines(decoded) {
		if words := strings.Fields(line); len(words) == 2 && path.Base(strings.TrimPrefix(words[1], "*")) == name {
			return strings.EqualFold(words[0], fmt.Sprintf("%x", sha256.Sum256(content)))
		}
	}
	return true
}

// unpack returns the file orch at the top of a compressed tar archive.
func unpack(archive []byte) ([]byte, error) {
	plain, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return nil, err
	}
	for files := tar.NewReader(plain); ; {
		h, err := files.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil, errors.New("the archive has no top-level file named orch")
		case err != nil:
			return nil, err
		case path.Clean(h.Name) != "orch" || h.Typeflag != tar.TypeReg:
		case h.Size > maxProgram:
			return nil, fmt.Errorf("the binary in the archive is larger than %d MiB", maxProgram>>20)
		default:
			file, err := io.ReadAll(files)
			if err == nil {
				_, err = io.Copy(io.Discard, io.LimitReader(plain, maxProgram)) // the checksum of gzip is at its end
			}
			return file, err
		}
	}
}

// sendScript stores the program on its standard input as $to, if it is whole and runs.
const sendScript = `set -e
mkdir -p "${to%/*}"
part=$(mktemp "$to.part-XXXXXX")
trap 'rm -f "$part"' EXIT
trap 'exit 1' HUP PIPE TERM
gzip -d >"$part"
[ "$(sha256sum <"$part")" = "$digest  -" ] || { echo "checksum mismatch after upload" >&2; exit 1; }
chmod 755 "$part"
timeout -s KILL 20 "$part" --help >/dev/null || { echo "the binary does not run on the host" >&2; exit 1; }
sync "$part"
mv -f "$part" "$to"
`

// Send stores p on m under the path to, and tries whether it runs there. The file is replaced in one step, or not at all.
func (m *Machine) Send(ctx context.Context, p *Program, to string) error {
	m.Notef("uploading the binary (%d MB)", (len(p.packed)+1e6-1)/1e6)
	if _, err := m.Run(ctx, Assign("to", to, "digest", p.Digest)+sendScript, p.packed); err != nil {
		return fmt.Errorf("cannot upload the binary: %w", err)
	}
	return nil
}
