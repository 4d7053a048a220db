package docker

import (
	"context"
	"debug/elf"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"strings"
)

// libraryFolder is where the gateway's program finds its libraries. Loaders differ in where they look by themselves.
const libraryFolder = "/lib"

// libraries returns the files that a program needs in an otherwise empty container, as a map from the path in the container to the path
// on this machine. These are the loader and the dynamic libraries of a program that was built with cgo, as go install does. A static
// program needs none.
func libraries(ctx context.Context, program string) (map[string]string, error) {
	loader, err := loaderOf(program)
	if err != nil || loader == "" {
		return nil, err
	}
	// The loader gets the open file, since /proc/PID/exe of an agent without root is closed to other processes.
	f, err := os.Open(program)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	list := exec.CommandContext(ctx, loader, "--list", "/proc/self/fd/3") // as ldd does
	list.ExtraFiles = []*os.File{f}
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("%s --list: %w", loader, err)
	}
	return readLibraries(loader, string(out))
}

// loaderOf returns the path of the dynamic loader (the ELF interpreter) of a program, or "" if the program is static.
func loaderOf(program string) (string, error) {
	f, err := elf.Open(program)
	if err != nil {
		return "", err
	}
	defer f.Close()
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP {
			b, err := io.ReadAll(p.Open())
			return strings.TrimRight(string(b), "\x00"), err
		}
	}
	return "", nil
}

// readLibraries parses the output of a dynamic loader's --list into a map from paths in a container to paths on this machine. A line is
// like "libc.so.6 => /lib/x86_64-linux-gnu/libc.so.6 (0x00007ff8)", or has only a path. The vDSO, which has no file, is left out.
func readLibraries(loader, list string) (map[string]string, error) {
	files := map[string]string{loader: loader}
	for line := range strings.Lines(list) {
		words := strings.Fields(line)
		switch {
		case len(words) >= 3 && words[1] == "=>" && path.IsAbs(words[2]):
			if !path.IsAbs(words[0]) { // else it is the loader
				files[path.Join(libraryFolder, words[0])] = words[2]
			}
		case len(words) >= 3 && words[1] == "=>":
			return nil, fmt.Errorf("library %s not found", words[0])
		case len(words) > 0 && path.IsAbs(words[0]):
			files[words[0]] = words[0]
		}
	}
	return files, nil
}
