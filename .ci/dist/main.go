// Command dist packs the programs that make dist has built: an archive for each platform, a .deb and an .rpm for those of Linux,
// and checksums.txt. Run it at the root of the module. The files have the time of the commit, so that a commit gives the same bytes
// each time. Every archive and package has THIRD_PARTY_LICENSES, with the licenses of the code that its binary links.
//
// Usage:
//
//	dist -version VERSION -programs DIR -o DIR OS/ARCH...
//
// The directory of -programs has the files OS/ARCH, and native, which runs on this machine.
package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// A release is what is packed.
type release struct {
	version  string
	programs string // the directory with the programs, which also gets the completions and the license files
	out      string // the directory for the results
	time     time.Time
}

// completions are the names under which shells look for the completion of orch.
var completions = []struct{ shell, file string }{{"bash", "orch.bash"}, {"fish", "orch.fish"}, {"zsh", "_orch"}}

func main() {
	r := release{time: commitTime()}
	flag.StringVar(&r.version, "version", "", "the version in the names and the packages")
	flag.StringVar(&r.programs, "programs", "", "the directory with the programs")
	flag.StringVar(&r.out, "o", "", "the directory for the results")
	flag.Parse()
	if r.version == "" || r.programs == "" || r.out == "" || flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: dist -version VERSION -programs DIR -o DIR OS/ARCH...")
		os.Exit(2)
	}
	if err := r.pack(flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// commitTime returns the time of the checkout's commit, or now if this is no checkout.
func commitTime() time.Time {
	out, _ := exec.Command("git", "log", "-1", "--format=%ct").Output() // without output, ParseInt fails
	seconds, err := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
	if err != nil {
		return time.Now()
	}
	return time.Unix(seconds, 0)
}

// pack writes all files of the platforms, and prints their paths.
func (r release) pack(platforms []string) error {
	for _, c := range completions {
		script, err := exec.Command(filepath.Join(r.programs, "native"), "completion", c.shell).Output()
		if err != nil {
			return fmt.Errorf("orch completion %s: %w", c.shell, err)
		}
		if err := os.WriteFile(filepath.Join(r.programs, c.file), script, 0o600); err != nil {
			return err
		}
	}
	if err := r.writeCopyright(); err != nil {
		return err
	}

	var sums bytes.Buffer
	for _, platform := range platforms {
		if err := r.writeLicenses(platform); err != nil {
			return fmt.Errorf("licenses for %s: %w", platform, err)
		}

		system, arch, _ := strings.Cut(platform, "/")
		formats := []string{"tar.gz"}
		if system == "linux" {
			formats = append(formats, "deb", "rpm")
		}
		for _, format := range formats {
			name := fmt.Sprintf("orch_%s_%s_%s.%s", r.version, system, arch, format)
			path, write := filepath.Join(r.out, name), r.writePackage
			if format == "tar.gz" {
				write = r.writeArchive
			}
			if err := write(path, platform); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			content, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(content), name)
			fmt.Println(path)
		}
	}
	return os.WriteFile(filepath.Join(r.out, "checksums.txt"), sums.Bytes(), 0o644) //nolint:gosec // it is published
}

// writeArchive writes the archive of a platform. orch install and orch upgrade expect the program at its top.
func (r release) writeArchive(path, platform string) error {
	type entry struct {
		name, from string
		mode       int64
	}
	binary := filepath.Join(r.programs, platform)
	entries := []entry{{"orch", binary, 0o755}, {"LICENSE", "LICENSE", 0o644}, {"THIRD_PARTY_LICENSES", binary + licensesSuffix, 0o644}}
	for _, c := range completions {
		entries = append(entries, entry{"completions/" + c.file, filepath.Join(r.programs, c.file), 0o644})
	}
	var b bytes.Buffer
	zw := gzip.NewWriter(&b)
	tw := tar.NewWriter(zw)
	for _, e := range entries {
		content, err := os.ReadFile(e.from)
		if err != nil {
			return err
		}
		if err := tw.WriteHeader(&tar.Header{Name: e.name, Mode: e.mode, Size: int64(len(content)), ModTime: r.time}); err != nil {
			return err
		}
		if _, err := tw.Write(content); err != nil {
			return err
		}
	}
	if err := errors.Join(tw.Close(), zw.Close()); err != nil {
		return err
	}
	return os.WriteFile(path, b.Bytes(), 0o644) //nolint:gosec // it is published
}

// writePackage has nfpm write a package, in the format that the extension of path names.
func (r release) writePackage(path, platform string) error {
	cmd := exec.Command("go", "tool", "-modfile=.ci/tools/nfpm.mod", "nfpm", "package", "--config", ".ci/dist/nfpm.yaml", "--target", path)
	cmd.Env = append(os.Environ(), "VERSION="+r.version, "ARCH="+filepath.Base(platform), "PROGRAMS="+r.programs,
		fmt.Sprint("SOURCE_DATE_EPOCH=", r.time.Unix()))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nfpm: %w\n%s", err, out)
	}
	return nil
}
