package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Limits of a job.
const (
	MaxReplicas = 100_000
	MaxJobSize  = 256 << 10 // the size of the JSON specification in bytes

	minMemory Bytes = 1 << 20 // a smaller value is assumed to be missing its unit
	minLimit  Bytes = 6 << 20 // Docker refuses a lower limit
)

const day = 24 * time.Hour

// fieldErrors collects the validation errors of a request. Checks name a field by its JSON pointer without "#/", such as "ports/0/target".
type fieldErrors []FieldError

// maxFieldErrors is the maximum number of validation errors reported for a request.
const maxFieldErrors = 50

// isFull reports whether further errors would be dropped.
func (f *fieldErrors) isFull() bool { return len(*f) >= maxFieldErrors }

func (f *fieldErrors) add(pointer, format string, args ...any) {
	if f.isFull() {
		return
	}
	*f = append(*f, FieldError{Pointer: "#/" + pointer, Detail: fmt.Sprintf(format, args...)})
}

// atMost adds an error for the list at pointer if its length n exceeds the limit.
func (f *fieldErrors) atMost(pointer string, n, most int) {
	if n > most {
		f.add(pointer, "must have at most %d items", most)
	}
}

// checkRange adds an error at the given JSON pointer if value is outside the inclusive range.
func checkRange[T cmp.Ordered](bad *fieldErrors, at string, value, least, most T) {
	if value < least || value > most {
		bad.add(at, "must be from %v to %v", least, most)
	}
}

// checkChoice adds an error at the given JSON pointer unless value is one of the choices.
func checkChoice(bad *fieldErrors, at, value string, choices ...string) {
	if !slices.Contains(choices, value) {
		bad.add(at, "%.40q must be one of %s", value, strings.Join(choices, ", "))
	}
}

// invalid returns an Invalid error with that detail and the collected errors as its Fields, or nil if there are none.
func (f fieldErrors) invalid(detail string) error {
	if len(f) == 0 {
		return nil
	}
	return &Error{Code: Invalid, Detail: detail, Fields: f}
}

func (j Job) validateName(bad *fieldErrors) {
	if !ValidJobName(j.Name) {
		bad.add("name", "%.80q is not a job name: %s", j.Name, nameRules)
	}
}

// validateType checks the job type, and rejects placement fields that do not apply to a global job.
func (j Job) validateType(bad *fieldErrors) {
	checkChoice(bad, "type", string(j.Type), string(ServiceJob), string(BatchJob), string(GlobalJob))
	if j.Type != GlobalJob {
		return
	}
	if j.SpreadOver != "" {
		bad.add("spread_over", "a global job has one task on each node, so there is nothing to spread")
	}
	if j.MaxPerNode != 0 {
		bad.add("max_per_node", "cannot be set for a global job, which has one task on each node")
	}
}

// validateDriver checks the driver, and that the job has the image or the command which that driver needs.
func (j Job) validateDriver(bad *fieldErrors) {
	if j.OnlyRoutes() {
		return
	}
	switch j.Driver {
	case "docker":
		if j.Image == "" {
			bad.add("image", "an image is required (or the driver \"process\" and a command)")
		} else if msg := checkImage(j.Image); msg != "" {
			bad.add("image", "%s", msg)
		}
	case "process":
		if len(j.Command) == 0 || j.Command[0] == "" {
			bad.add("command", "the process driver requires a command")
		}
		if j.Image != "" {
			bad.add("image", "the process driver cannot run an image")
		}
	default:
		bad.add("driver", "%.40q must be one of docker, process", j.Driver)
	}
}

func (j Job) validateEnv(bad *fieldErrors) {
	for _, k := range slices.Sorted(maps.Keys(j.Env)) {
		if msg := checkVariable(j.Driver, k, j.Env[k]); msg != "" {
			bad.add("env/"+PointerToken(k), "%s", msg)
		}
	}
}

func (j Job) validateLabels(bad *fieldErrors) {
	for _, k := range slices.Sorted(maps.Keys(j.Labels)) {
		if msg := checkLabel(k, j.Labels[k]); msg != "" {
			bad.add("labels/"+PointerToken(k), "%s", msg)
		}
	}
}

// checkWords adds an error under the given JSON pointer for each argument that is too long or contains a NUL byte.
func checkWords(bad *fieldErrors, at string, words []string) {
	for i, word := range words {
		if len(word) > maxWord || strings.ContainsRune(word, 0) {
			bad.add(fmt.Sprintf("%s/%d", at, i), "an argument can have at most %d bytes and no NUL byte", maxWord)
		}
	}
}

func (j Job) validateReplicas(bad *fieldErrors) {
	if j.Replicas < 0 || j.Replicas > MaxReplicas {
		bad.add("replicas", "must be from 0 to %d", MaxReplicas)
	} else if j.Type == GlobalJob && j.Replicas != 1 {
		bad.add("replicas", "cannot be set for a global job, which has one task on each node")
	} else if j.Replicas > 0 && j.OnlyRoutes() {
		bad.add("replicas", "must be 0 for a job that has only domains, and no image")
	}
}

func (j Job) validateResources(bad *fieldErrors) {
	checkRange(bad, "resources/cpus", j.Resources.CPUs, 0, 1_000_000*Core)
	if j.Resources.Memory < 0 || j.Resources.Memory > 1<<50 {
		bad.add("resources/memory", "must be from 0 to 1PiB")
	}
}

func (j Job) validateLimits(bad *fieldErrors) {
	if j.Limits.CPUs < 0 || j.Limits.CPUs > 1e9 || (j.Limits.CPUs > 0 && j.Limits.CPUs < j.Resources.CPUs) {
		bad.add("limits/cpus", "must be 0 (no limit) or from resources.cpus to 1000000")
	}
	if j.Limits.Memory < 0 || j.Limits.Memory > 1<<50 || (j.Limits.Memory > 0 && j.Limits.Memory < j.Resources.Memory) {
		bad.add("limits/memory", "must be 0 (no limit) or from resources.memory to 1PiB%s", suggestUnit(j.Limits.Memory))
	}
}

// validateMemory rejects memory amounts that are too small. It skips a limit below the reservation, which [Job.validateLimits] reports.
func (j Job) validateMemory(bad *fieldErrors) {
	tooLittle := func(b Bytes) bool { return b > 0 && b < minMemory }
	if b := j.Resources.Memory; tooLittle(b) {
		bad.add("resources/memory", "%s is too little%s", b, suggestUnit(b))
	}
	b := j.Limits.Memory
	switch {
	case b < j.Resources.Memory:
	case tooLittle(b):
		bad.add("limits/memory", "%s is too little%s", b, suggestUnit(b))
	case b > 0 && b < minLimit && j.Driver == "docker":
		bad.add("limits/memory", "%s is too little: Docker's minimum limit is %s", b, minLimit)
	}
}

// suggestUnit returns a "did you mean" suffix if b is so small that its unit was probably omitted, or "" otherwise. Most users who omit the
// unit mean MiB.
func suggestUnit(b Bytes) string {
	switch {
	case b <= 0 || b >= minMemory:
		return ""
	case b < minLimit>>20:
		return fmt.Sprintf(" (did you mean %dGiB?)", b)
	case b < 64<<10:
		return fmt.Sprintf(" (did you mean %dMiB?)", b)
	}
	return fmt.Sprintf(" (did you mean %s?)", b<<10) // in KiB
}

func (j Job) validateRestart(bad *fieldErrors) {
	checkChoice(bad, "restart/policy", j.Restart.Policy, "always", "on-failure", "no")
	checkRange(bad, "restart/attempts", j.Restart.Attempts, 0, 1000)
}
