package image

import (
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/exitae337/orchestergo/runtime"
)

// Docker does not report what it can emulate. The kernel starts emulators such as QEMU and Rosetta,
// and lists them in binfmt_misc by the first bytes of the programs that they run.

const binfmtDir = "sys/fs/binfmt_misc"

// elfHandler matches an enabled handler for ELF programs, and captures the header's e_machine field.
var elfHandler = regexp.MustCompile(`(?s)^enabled\n.*\nmagic 7f454c46[0-9a-f]{28}([0-9a-f]{4})`)

// elfMachines maps e_machine, in the byte order of each architecture, to its name in images.
var elfMachines = map[string]string{
	"3e00": "amd64", "0300": "386", "b700": "arm64", "2800": "arm",
	"f300": "riscv64", "1500": "ppc64le", "0016": "s390x", "0800": "mips64le", "0201": "loong64",
}

// ReadEmulation reads the registered emulators from /proc. The result is unknown if binfmt_misc is
// not mounted, or if the engine runs on another kernel, as with Docker Desktop.
func ReadEmulation(proc fs.FS, engineKernel string) runtime.Emulation {
	kernel, err := fs.ReadFile(proc, "sys/kernel/osrelease")
	if err != nil || strings.TrimSpace(string(kernel)) != engineKernel {
		return runtime.Emulation{}
	}

	entries, err := fs.ReadDir(proc, binfmtDir)
	if err != nil || len(entries) == 0 {
		// Handlers also work if they were registered in another mount namespace.
		supported, err := fs.ReadFile(proc, "filesystems")
		return runtime.Emulation{Known: err == nil && !strings.Contains(string(supported), "binfmt_misc")}
	}

	emulation := runtime.Emulation{Known: true}
	for _, entry := range entries {
		if entry.Name() == "register" { // write-only
			continue
		}
		handler, err := fs.ReadFile(proc, path.Join(binfmtDir, entry.Name()))
		if err != nil {
			return runtime.Emulation{}
		}
		if match := elfHandler.FindSubmatch(handler); match != nil {
			emulation.Archs = emulation.Archs.With(elfMachines[string(match[1])])
		}
	}
	return emulation
}
