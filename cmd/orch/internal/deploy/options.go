package deploy

import (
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

// DefaultTimeout is how long a deploy usually waits for each service.
const DefaultTimeout = 10 * time.Minute

// Options say how a project is changed. An operation ignores those that mean nothing to it, as a rollback does with Build.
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

	// What the user accepts, and is otherwise refused.
	TakeOver    bool     // the project was deployed from another place
	WithoutData bool     // a service starts without its newest data
	WithImage   []string // a rollback gives these services older images, although they have data

	// How to wait.
	Detach      bool // only for the services on which others depend
	WaitHealthy bool // also for the health checks of all services
	Atomic      bool // roll back if a service fails
	Timeout     progress.Timeout
}

// BuildOptions say how images are built.
type BuildOptions struct {
	Args      []string // NAME=VALUE, or NAME for the value of that variable
	Force     bool     // also build the images whose files have not changed
	NoCache   bool     // like Force, and without the cache of the builder
	PullBases bool     // ask the registry for newer base images
}

// buildsAgain reports whether o asks for builds of which nothing has changed.
func (o Options) buildsAgain() bool { return o.Build.Force || o.Build.NoCache || o.Pull == PullAlways }

// A PullPolicy says when a deploy asks the registry for an image.
type PullPolicy string

// The policies for pulling.
const (
	PullAsWritten PullPolicy = ""        // as pull_policy says
	PullAlways    PullPolicy = "always"  // also for the names that jobs have already
	PullMissing   PullPolicy = "missing" // only for names that are new to a job
	PullNever     PullPolicy = "never"   // not at all: some node has to have the image
)

// ParseScale parses SERVICE=N, an entry of [Options.Scale].
func ParseScale(text string) (service string, tasks int, _ error) {
	service, number, _ := strings.Cut(text, "=")
	tasks, err := strconv.Atoi(number)
	if service == "" || err != nil || tasks < 0 || tasks > api.MaxReplicas {
		return "", 0, fmt.Errorf("expected SERVICE=N with N from 0 to %d, such as web=3", api.MaxReplicas)
	}
	return service, tasks, nil
}

// SourceIn returns source with the variables and the stdin of env, and with the working directory.
func SourceIn(env *console.Env, source compose.Source) compose.Source {
	source.Environ = env.Environ()
	source.Stdin = env.Stdin
	source.Dir, _ = os.Getwd() // used only in error messages
	return source
}
