package docker

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
)

// A health check often uses a program that the image does not have, such as curl. The engine then calls the
// container unhealthy, whether it works or not. The last check tells which program is missing. Before the first
// check the files of the container do, so that users hear of it when they start a task.

var (
	// notFound is how the engine says that it cannot run a program since that, or its interpreter, does not exist.
	notFound = regexp.MustCompile(`exec: "([^"]+)": .*(?:not found|no such file)`)
	// shellNotFound is how a shell says so, alone or for a line of a script.
	shellNotFound = regexp.MustCompile(`^(?:\S*sh|\S+: (?:line )?\d+): (?:(?:line )?\d+: )?(\S+): (?:command )?not found$`)
	// firstWord finds the program with which a line of the shell begins, if that is plain to see.
	firstWord = regexp.MustCompile(`^\s*([\w./+-]+)(?:\s|$)`)
)

// builtIn lists the shell's keywords and builtins: a command line that begins with one of them needs no program of that name.
var builtIn = strings.Fields(`. alias break case cd command continue do echo eval exec exit export false for function getopts
	if kill let local printf pwd read readonly return select set shift source test time times trap true type ulimit umask unset
	until wait while`)

// missingProgram returns the program that the health check of a running container lacks, or "".
func missingProgram(in container.InspectResponse) string {
	if log := in.State.Health.Log; len(log) > 0 {
		last := log[len(log)-1]
		return notFoundBy(last.ExitCode, last.Output)
	}
	check := in.Config.Healthcheck
	if check == nil || len(check.Test) < 2 || in.State.Pid == 0 {
		return ""
	}
	files, err := os.OpenRoot("/proc/" + strconv.Itoa(in.State.Pid) + "/root")
	if err != nil {
		return "" // the engine is elsewhere, or not ours to look into
	}
	defer files.Close()
	programs := check.Test[1:2]
	if check.Test[0] == "CMD-SHELL" {
		programs = []string{"/bin/sh"}
		if len(in.Config.Shell) > 0 {
			programs = in.Config.Shell[:1:1]
		}
		if m := firstWord.FindStringSubmatch(check.Test[1]); m != nil && !slices.Contains(builtIn, m[1]) {
			programs = append(programs, m[1])
		}
	}
	for _, program := range programs {
		if !hasProgram(files, program, in.Config) {
			return program
		}
	}
	return ""
}

// notFoundBy returns the name of the missing program, given the exit code and the output of a health check, or "" if none was missing. A
// shell prints "not found" for each missing program. If the output has any other line, some program did run, and the result is "".
func notFoundBy(exitCode int, output string) string {
	if exitCode == 0 {
		return ""
	}
	if m := notFound.FindStringSubmatch(output); m != nil {
		return m[1]
	}
	program := ""
	for line := range strings.Lines(output) {
		m := shellNotFound.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			return ""
		}
		program = m[1]
	}
	return program
}

// hasProgram reports whether a container has a program, as far as this can be told from its files.
func hasProgram(files *os.Root, program string, c *container.Config) bool {
	dirs := []string{c.WorkingDir}
	if !strings.Contains(program, "/") {
		dirs = strings.Split("/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", ":")
		for _, v := range c.Env {
			if list, ok := strings.CutPrefix(v, "PATH="); ok {
				dirs = strings.Split(list, ":")
			}
		}
	} else if path.IsAbs(program) {
		dirs = []string{"/"}
	}
	return slices.ContainsFunc(dirs, func(dir string) bool {
		name := strings.TrimPrefix(path.Join("/", dir, program), "/")
		_, err := files.Lstat(name)
		return !errors.Is(err, fs.ErrNotExist) // a link may lead elsewhere, which says nothing
	})
}
