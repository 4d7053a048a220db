package api

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"github.com/distribution/reference"
)

var (
	jobName   = regexp.MustCompile(`^[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?$`)
	nodeName  = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`)
	labelKey  = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._/-]{0,61}[A-Za-z0-9])?$`)
	shellName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	maxLabel  = 256
	maxImage  = 512
	maxWord   = 32 << 10 // one argument, or the name of an environment variable
)

// The rules for names, as error messages state them.
const (
	nameRules     = "use 1 to 63 lowercase letters, digits, underscores or hyphens, and begin and end with a letter or digit"
	hostnameRules = "use 1 to 63 letters, digits, dots, underscores or hyphens, and begin and end with a letter or digit"
	labelKeyRules = "use 1 to 63 letters, digits, dots, underscores, slashes or hyphens, and begin and end with a letter or digit"
)

// maxVariable is the maximum combined size of a variable's name and value. Linux allows 128 KiB, including = and a NUL byte.
const maxVariable = 128<<10 - 2

// ValidJobName reports whether s is a valid job name. A name cannot contain a dot, which is the separator in task IDs such as web.0, or any
// character that is special in a path, a label or a shell.
func ValidJobName(s string) bool { return jobName.MatchString(s) }

// ValidNodeName reports whether s is a valid node name: 1 to 63 letters, digits, dots, underscores or hyphens, with a letter or digit at
// both ends.
func ValidNodeName(s string) bool { return nodeName.MatchString(s) }

// checkLabel returns an error message for an invalid label, or "".
func checkLabel(key, value string) string {
	switch {
	case !labelKey.MatchString(key):
		return fmt.Sprintf("invalid label key %.80q: %s", key, labelKeyRules)
	case len(value) > maxLabel:
		return fmt.Sprintf("the value of label %s is longer than %d bytes", key, maxLabel)
	case strings.ContainsFunc(value, unicode.IsControl):
		return fmt.Sprintf("the value of label %s has a control character", key)
	}
	return ""
}

// checkVariable returns an error message for an invalid environment variable, or "".
func checkVariable(driver, name, value string) string {
	switch {
	case name == "" || len(name) > maxWord || strings.ContainsAny(name, "=\x00"):
		return fmt.Sprintf("%.80q is not a valid environment variable name", name)
	case driver == "process" && notShellName(name): // the driver starts programs through /bin/sh, which drops such variables
		return fmt.Sprintf("the process driver cannot set %.80q: names must contain only letters, digits and _, and not begin with a digit",
			name)
	case strings.HasPrefix(name, "ORCH_"):
		return "names that begin with ORCH_ are reserved"
	case len(name)+len(value) > maxVariable || strings.ContainsRune(value, 0):
		return fmt.Sprintf("a value can have at most %d bytes and no NUL byte", maxVariable-len(name))
	}
	return ""
}

// notShellName reports whether name is invalid as a shell variable name.
func notShellName(name string) bool { return !shellName.MatchString(name) }

// checkImage returns an error message for an invalid image reference, or "".
func checkImage(image string) string {
	err := reference.ErrReferenceInvalidFormat
	if len(image) <= maxImage && !strings.ContainsFunc(image, unicode.IsControl) {
		_, err = reference.ParseAnyReference(image)
	}
	if err == nil {
		return ""
	}
	return fmt.Sprintf("invalid image %.80q: %s", image, strings.TrimPrefix(err.Error(), "invalid reference format: "))
}

// TaskID identifies a task or, if Epoch is not 0, one attempt to run the task.
type TaskID struct {
	Job   string
	Index int // for global jobs, see NodeIndex
	Epoch uint64
}

// ParseTaskID parses "web.3", "web.3@2" or "agent.8Qm3vT4k". The last form identifies a global job's task by its node's short ID.
func ParseTaskID(s string) (TaskID, error) {
	bad := func() (TaskID, error) {
		return TaskID{}, Errorf(Invalid, "invalid task %.80q: expected JOB.INDEX, such as web.0, or web.0@2 for a specific attempt", s)
	}
	rest, epoch, hasEpoch := strings.Cut(s, "@")
	job, index, ok := strings.Cut(rest, ".")
	if !ok || !ValidJobName(job) {
		return bad()
	}
	id := TaskID{Job: job}
	id.Index, ok = parseIndex(index)
	if !ok {
		return bad()
	}
	if IndexName(id.Index) != index {
		return TaskID{}, Errorf(TaskNotFound, "task %s not found: a job has at most %d tasks", s, MaxReplicas)
	}
	var err error
	if hasEpoch {
		id.Epoch, err = strconv.ParseUint(epoch, 10, 64)
		if err != nil || id.Epoch == 0 || strconv.FormatUint(id.Epoch, 10) != epoch {
			return bad()
		}
	}
	return id, nil
}

// Slot returns the task ID without the epoch, such as "web.3".
func (id TaskID) Slot() string { return id.Job + "." + IndexName(id.Index) }

// String returns "web.3", or "web.3@2" for an attempt.
func (id TaskID) String() string {
	if id.Epoch == 0 {
		return id.Slot()
	}
	return id.Slot() + "@" + strconv.FormatUint(id.Epoch, 10)
}
