package deploy

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// DefaultTimeout is how long a deploy waits for each service by default.
const DefaultTimeout = 10 * time.Minute

// Options configure an operation on a project. Options that do not apply are ignored; for example, a rollback ignores Build.
type Options struct {
	DryRun bool // change nothing, and show what would change
	MayAsk bool // questions are allowed if stdin is a terminal

	// What runs.
	NoDeps    bool           // leave out the services on which the named ones depend
	Prune     bool           // remove the orphans
	Recreate  bool           // replace the tasks of the named services, or of all, even if nothing has changed
	NoRestart bool           // neither restart nor roll back a service that fails, unless the files ask for that
	Scale     map[string]int // by service: a number of tasks that overrides the files
	Canary    *int           // overrides x-orch-canary, unless it is nil
	Pull      PullPolicy
	Build     BuildOptions

	// RecreateDeps replaces the tasks of the services that are deployed only because the named ones depend on them.
	RecreateDeps bool

	// RenewVolumes gives the named services, or all, new anonymous volumes, and deletes the old ones restorably.
	RenewVolumes bool

	// RerunCompleted runs awaited services again even if they have succeeded and are unchanged, as docker compose up does.
	RerunCompleted bool

	// PruneFlag is the command's flag that sets Prune, for hints. The default is --prune.
	PruneFlag string

	// Overrides for safety checks.
	TakeOver    bool     // allow deploying a project that was deployed from another location
	WithoutData bool     // allow a service to start without its newest data
	WithImage   []string // services that may be rolled back to an older image although they have data

	// How to wait.
	Detach      bool // wait only for services that others depend on
	WaitHealthy bool // also wait for the health checks of all services
	Atomic      bool // roll back if a service fails
	Timeout     progress.Timeout
}

func (o Options) pruneFlag() string { return cmp.Or(o.PruneFlag, "--prune") }

// BuildOptions configure how images are built.
type BuildOptions struct {
	Args      []string // NAME=VALUE, or NAME for the value of that variable
	Force     bool     // also build the images whose files have not changed
	NoCache   bool     // like Force, and without the cache of the builder
	PullBases bool     // ask the registry for newer base images
	Progress  BuildProgress
}

// forcesRebuild reports whether the options require rebuilding images even if their inputs are unchanged.
func (o Options) forcesRebuild() bool {
	return o.Build.Force || o.Build.NoCache || o.Pull == PullAlways
}

// A PullPolicy says when a deploy asks the registry for an image.
type PullPolicy string

// The policies for pulling.
const (
	PullAsWritten PullPolicy = ""        // follow the service's pull_policy
	PullAlways    PullPolicy = "always"  // pull even if the job's image name is unchanged
	PullMissing   PullPolicy = "missing" // pull only if the image name is new to the job
	PullNever     PullPolicy = "never"   // never pull; a node must already have the image
)

// ParseScale parses SERVICE=N, an entry of [Options.Scale].
func ParseScale(text string) (service string, tasks int, _ error) {
	service, number, _ := strings.Cut(text, "=")
	tasks, err := strconv.Atoi(number)
	inRange := tasks >= 0 && tasks <= api.MaxReplicas
	if service == "" || err != nil || !inRange {
		return "", 0, fmt.Errorf("expected SERVICE=N with N from 0 to %d, such as web=3", api.MaxReplicas)
	}
	return service, tasks, nil
}

// SourceIn returns the source with its environment variables, standard input and working directory filled in.
func SourceIn(env *console.Env, source compose.Source) compose.Source {
	source.Environ = env.Environ()
	source.Stdin = env.Stdin
	source.Dir, _ = os.Getwd() // used only in error messages
	return source
}
