// Package jobspec makes a job from a command line: from flags, a file, and the words
// after the flags.
package jobspec

import (
	"cmp"
	"errors"
	"io"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// Flags are the flags that describe a job. Their errors are all usage errors.
type Flags struct {
	LookupEnv func(key string) (value string, ok bool)
	Stdin     io.Reader // for the file "-"

	set                                      *pflag.FlagSet
	file, name, jobType, driver              string
	replicas, maxParallel                    int
	cpus, memory, reserveCPU, reserveMemory  string
	env, envFiles, labels, publish           []string
	restart, onPartition, pull               string
	stopTimeout, startTimeout, failoverAfter Seconds
	rolling                                  rolling
	schedule, timeZone                       string
	pack, privileged                         bool
	volumes, mounts, scratch, devices        []string
	network, pid, ipc                        string
	container                                containerFlags
	placement                                placement
	health                                   healthFlags
	secrets                                  secretFlags
	names                                    names
	copies                                   copyFlags
	fromFiles                                map[string]string // the variables of envFiles, once read
	warnings                                 []string          // see Warnings
}

// Register adds the flags of orch run.
func (f *Flags) Register(set *pflag.FlagSet) {
	set.StringVarP(&f.file, "file", "f", "", "read the job from `JOB.json`, or - for stdin; other flags override it")
	set.StringVar(&f.name, "name", "", "`NAME` of the job (default: from the image or command, and 4 random letters)")
	set.StringVar(&f.jobType, "type", "service", "service (kept running), batch (run to the end once) or global (a service with one task on each node)")
	set.StringVar(&f.driver, "driver", "docker", "docker, or process, which runs the words as a command without a container")
	f.RegisterChanges(set)
}

// RegisterChanges adds the flags for what can be changed in an existing job.
func (f *Flags) RegisterChanges(set *pflag.FlagSet) {
	f.set = set
	set.IntVarP(&f.replicas, "replicas", "n", 1, "how many tasks to run")
	set.StringVar(&f.cpus, "cpus", "", "`CORES` that each task reserves and may use, as 0.5")
	set.StringVarP(&f.memory, "memory", "m", "", "`MEMORY` that each task reserves and may use, as 256m")
	set.StringVar(&f.reserveCPU, "reserve-cpu", "", "`CORES` to reserve, if that is less than the limit of --cpus")
	set.StringVar(&f.reserveMemory, "reserve-memory", "", "`MEMORY` to reserve, if that is less than the limit of -m")
	set.StringArrayVarP(&f.env, "env", "e", nil, "set the variable `K=V` in the tasks; K alone takes its value from here")
	set.StringArrayVar(&f.envFiles, "env-file", nil, "read variables from `FILE`, one K=V a line")
	set.StringArrayVarP(&f.publish, "publish", "p", nil, "publish a port on the task's node: `[ADDRESS:]HOST:TARGET[/udp]`, on all addresses if none is given; PORT alone for driver process")
	set.StringArrayVarP(&f.labels, "label", "l", nil, "label the job with `K=V`")
	set.StringVar(&f.restart, "restart", "always", "when a task whose program has ended starts again: always, on-failure[:N] or no; with no, the tasks of a batch job run at most once")
	set.Var(&f.stopTimeout, "stop-timeout", "how long a task may take to stop before it is killed (default 10s)")
	set.Var(&f.startTimeout, "start-timeout", "how long a task may take to start before it counts as failed (default 5m)")
	set.StringVar(&f.schedule, "schedule", "", "run a batch job at these `TIMES`: \"0 3 * * *\" (minute, hour, day of the month, month, day of the week), or @hourly, @daily, @weekly, @monthly")
	set.StringVar(&f.timeZone, "time-zone", "", "the time `ZONE` of --schedule, as Europe/Berlin (default UTC, as in containers)")
	f.rolling.register(set)
	set.Var(&f.failoverAfter, "failover-after", "how long to wait for an unreachable node before its tasks are replaced (default 0s, or 2m with --copies)")
	set.StringVar(&f.onPartition, "on-partition", "replace", "replace the tasks of an unreachable node, or freeze: replace them only when it leaves or is removed")
	set.IntVar(&f.maxParallel, "max-parallel", 1, "how many tasks are replaced at the same time")
	set.StringVar(&f.pull, "pull", "missing", "when to pull the image: missing, always or never")
	set.BoolVar(&f.pack, "pack", false, "fill one node after the other instead of spreading the tasks")
	f.placement.register(set)

	f.container.register(set)
	f.health.register(set)
	f.names.register(set)
	f.secrets.register(set)
	set.BoolVar(&f.privileged, "privileged", false, "run privileged containers (nodes must allow this: orch start --allow privileged)")
	set.StringArrayVarP(&f.volumes, "volume", "v", nil, "mount `SOURCE:TARGET[:ro]`: a named volume, NAME@copy:TARGET:ro for a copy of one (see --copies), or a file or directory of the task's node (nodes must allow that: orch start --allow host-mounts); the task stays on the node with its data")
	set.StringArrayVar(&f.mounts, "mount", nil, "mount `type=TYPE,source=SOURCE,target=TARGET[,readonly]`: a volume, bind or tmpfs; also with volume-driver, volume-opt, tmpfs-size and tmpfs-mode")
	set.StringArrayVar(&f.scratch, "scratch", nil, "the mount at `TARGET` holds only data that may be lost, so the task need not stay on its node")
	f.copies.register(set)
	set.StringArrayVar(&f.devices, "device", nil, "give the tasks `DEVICE[:TARGET[:rwm]]` of their node (nodes must allow this: orch start --allow devices), or a GPU, as nvidia.com/gpu=all")
	set.StringVar(&f.network, "network", "", "find services of other projects on these networks by short names: `NAME,...`; or host: use the node's network (nodes must allow this: orch start --allow host-namespaces); or none: have no network; or container:JOB: use the network of the task of that job with the same number, and run on its node")
	set.StringVar(&f.pid, "pid", "", "host: see the node's processes (as --network host)")
	set.StringVar(&f.ipc, "ipc", "", "host: use the node's shared memory (as --network host)")
	registerUnsupported(set)
	set.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(synonyms[name], name))
	})
}

// synonyms has the names that docker has for flags of orch.
var synonyms = map[string]string{"memory-reservation": "reserve-memory", "net": "network", "net-alias": "network-alias"}

// Job returns the job that the command line describes. Words are those after the
// flags. What no flag sets is as in the file of -f, or has its default.
func (f *Flags) Job(words []string) (api.Job, error) {
	job := api.NewJob()
	if f.file != "" {
		if err := f.readFile(&job); err != nil {
			return job, err
		}
	}
	f.ifGiven(map[string]func(){
		"name":   func() { job.Name = f.name },
		"type":   func() { job.Type = api.JobType(f.jobType) },
		"driver": func() { job.Driver = f.driver },
	})
	if f.schedule != "" && !f.set.Changed("type") {
		job.Type = api.BatchJob
	}
	switch {
	case len(words) == 0:
	case job.Driver == "process":
		job.Command = words
	default:
		job.Image, job.Digest = words[0], "" // a digest in the file was for the image there
		if len(words) > 1 {
			job.Command = words[1:]
		}
	}
	if err := f.checkProgram(job, words); err != nil {
		return job, err
	}
	return job, f.Change(&job)
}

// checkProgram finds out in terms of the command line whether job can run.
func (f *Flags) checkProgram(job api.Job, words []string) error {
	switch {
	case job.Driver == "docker" && job.Image == "":
		return exit.Usagef("an image is missing: orch run [flags] IMAGE [CMD...]")
	case job.Driver == "process" && len(job.Command) == 0:
		return exit.Usagef("a command is missing: orch run --driver process [flags] -- CMD...")
	case f.set.Changed("name") && job.Name == "":
		return exit.Usagef("--name is empty")
	case len(words) > 0 && strings.HasPrefix(words[0], "-"):
		return exit.Usagef("%q is where the image or command should be", words[0])
	}
	return nil
}

// Change sets in job what the flags of RegisterChanges say.
func (f *Flags) Change(job *api.Job) error {
	f.ifGiven(map[string]func(){
		"replicas":       func() { job.Replicas = f.replicas },
		"stop-timeout":   func() { job.StopTimeout = api.Duration(f.stopTimeout) },
		"start-timeout":  func() { job.StartTimeout = api.Duration(f.startTimeout) },
		"failover-after": func() { job.FailoverAfter = api.Duration(f.failoverAfter) },
		"on-partition":   func() { job.OnPartition = f.onPartition },
		"max-parallel":   func() { job.MaxParallel = f.maxParallel },
		"pull":           func() { job.Pull = f.pull },
		"time-zone":      func() { job.TimeZone = f.timeZone },
		"schedule": func() {
			if job.Schedule = f.schedule; f.schedule == "" {
				job.TimeZone = f.timeZone
			}
		},
		"pack":       func() { job.Pack = f.pack },
		"privileged": func() { job.Privileged = f.privileged },
	})
	for _, set := range []func(*api.Job) error{f.checkUnsupported, f.setResources, f.setVariables, f.setLabels, f.setRestart, f.setPorts, f.setMounts, f.setCopies, f.setNamespaces, f.setContainer, f.setDevices, f.setPlacement, f.setHealth, f.setRolling, f.setNames, f.setSecrets} {
		if err := set(job); err != nil {
			return err
		}
	}
	return nil
}

// ifGiven calls the function of each flag that was given, in any order.
func (f *Flags) ifGiven(flags map[string]func()) {
	for name, set := range flags {
		if f.set.Changed(name) {
			set()
		}
	}
}

// setResources sets reservations and limits. --cpus and -m set both, so that tasks
// cannot use more than their node has. --reserve-* then lower the reservation.
func (f *Flags) setResources(job *api.Job) error {
	reserved, limit := &job.Resources, &job.Limits
	return cmp.Or(
		setAmount(f, "cpus", f.cpus, api.ParseCPUs, &reserved.CPUs, &limit.CPUs),
		setAmount(f, "memory", f.memory, api.ParseBytes, &reserved.Memory, &limit.Memory),
		setAmount(f, "reserve-cpu", f.reserveCPU, api.ParseCPUs, &reserved.CPUs),
		setAmount(f, "reserve-memory", f.reserveMemory, api.ParseBytes, &reserved.Memory),
	)
}

func setAmount[T any](f *Flags, flag, text string, parse func(string) (T, error), to ...*T) error {
	if !f.set.Changed(flag) {
		return nil
	}
	v, err := parse(text)
	if err != nil {
		return exit.Usagef("--%s: %s", flag, err)
	}
	for _, one := range to {
		*one = v
	}
	return nil
}

// setRestart reads --restart.
func (f *Flags) setRestart(job *api.Job) error {
	if !f.set.Changed("restart") {
		return nil
	}
	if f.restart == "unless-stopped" { // a job that was stopped stays so with any policy
		job.Restart.Policy = "always"
		return nil
	}
	policy, attempts, counted := strings.Cut(f.restart, ":")
	job.Restart.Policy = policy
	if !counted {
		return nil
	}
	n, err := strconv.Atoi(attempts)
	if err != nil || n < 0 || policy != "on-failure" {
		return exit.Usagef("--restart %q is none of always, on-failure, on-failure:N, no", f.restart)
	}
	job.Restart.Attempts = n
	return nil
}

// DefaultName makes a name from what the job runs, and a random suffix.
func DefaultName(job api.Job, suffix string) string {
	base := path.Base(job.Image)
	if job.Driver == "process" && len(job.Command) > 0 {
		base = path.Base(job.Command[0])
	}
	base, _, _ = strings.Cut(base, "@")
	base, _, _ = strings.Cut(base, ":")
	base = strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9', r == '-', r == '_':
			return r
		}
		return '-'
	}, strings.ToLower(base))
	base = strings.Trim(base[:min(len(base), 50)], "-_")
	return cmp.Or(base, "job") + "-" + suffix
}

// Seconds is the value of a flag for a duration: "1m30s", "1d", or "10" for seconds.
type Seconds time.Duration

// String is empty for 0, so that help shows no default of its own.
func (s *Seconds) String() string {
	if *s == 0 {
		return ""
	}
	return time.Duration(*s).String()
}

// Set implements pflag.Value.
func (s *Seconds) Set(text string) error {
	d, err := api.ParseDuration(text)
	if err != nil {
		return errors.New("it is not a length of time (write 10s or 1m30s)")
	}
	if d < 0 {
		return errors.New("it is negative")
	}
	*s = Seconds(d)
	return nil
}

// Type names the value in help texts.
func (s *Seconds) Type() string { return "TIME" }
