package image

import (
	"reflect"
	"testing"
	"testing/fstest"

	"github.com/exitae337/orchestergo/runtime"
)

func TestReadEmulation(t *testing.T) {
	const (
		status  = binfmtDir + "/status"
		handler = binfmtDir + "/any-name"
		arm64   = "\ninterpreter /usr/bin/qemu-aarch64\nflags: F\noffset 0\nmagic 7f454c460201010000000000000000000200b700\n"
		python  = "\ninterpreter /usr/bin/python3\nflags: \noffset 0\nmagic a70d0d0a\n"
	)
	unknown, none := runtime.Emulation{}, runtime.Emulation{Known: true}

	type files map[string]string
	for name, tt := range map[string]struct {
		files files
		want  runtime.Emulation
	}{
		"emulator":       {files{handler: "enabled" + arm64}, runtime.Emulation{Known: true, Archs: []string{"arm64"}}},
		"disabled":       {files{handler: "disabled" + arm64}, none},
		"no emulator":    {files{status: "enabled\n", handler: "enabled" + python}, none},
		"not mounted":    {files{"filesystems": "nodev\tbinfmt_misc\n"}, unknown},
		"not in kernel":  {files{"filesystems": "nodev\tproc\n"}, none},
		"engine in a VM": {files{status: "enabled\n", "sys/kernel/osrelease": "5.15\n"}, unknown},
	} {
		proc := fstest.MapFS{"sys/kernel/osrelease": {Data: []byte("6.1\n")}}
		for path, content := range tt.files {
			proc[path] = &fstest.MapFile{Data: []byte(content)}
		}
		if got := ReadEmulation(proc, "6.1"); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
