package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

const (
	noTerminal     = "leave it out: orch run -it runs a program in your terminal, and orch exec -it JOB sh opens a shell in a task that runs"
	allConstraints = "--constraint replaces all constraints of the job: give those that are to hold"
)

// dockerFlags says what orch run and orch update have in place of flags of docker run
// and docker service.
var dockerFlags = map[string]string{
	"i": noTerminal, "interactive": noTerminal, "t": noTerminal, "tty": noTerminal,
	"rm":                "leave it out: orch removes the containers of its tasks itself. orch rm JOB removes a job",
	"link":              "leave it out: jobs reach each other by their names, and --network-alias gives a job another one",
	"volumes-from":      "-v NAME:PATH mounts a volume of another job, and --like JOB runs a command with all its mounts",
	"volume-driver":     "--mount source=NAME,target=PATH,volume-driver=DRIVER names the driver of a volume",
	"label-file":        "--container-label K=V labels the containers, and -l K=V the job",
	"runtime":           "containers have the default runtime of their machine's engine; in place of nvidia, write --gpus all",
	"limit-memory":      "-m sets the limit and the reservation; --reserve-memory lowers the reservation",
	"limit-cpu":         "--cpus sets the limit and the reservation; --reserve-cpu lowers the reservation",
	"P":                 "-p HOST:TARGET publishes a port; orch does not choose one",
	"publish-all":       "-p HOST:TARGET publishes a port; orch does not choose one",
	"stop-grace-period": "--stop-timeout says how long a task may take to stop",
	"env-add":           "-e K=V adds a variable",
	"label-add":         "-l K=V adds a label",
	"constraint-add":    allConstraints, "constraint-rm": allConstraints,
	"placement-pref-add":    "--spread-over LABEL spreads the tasks over the values of a node label",
	"replicas-max-per-node": "--max-per-node N sets the most tasks that a node may have",
}

// dockerCommands says what orch has in place of commands of docker.
var dockerCommands = map[string]string{
	"attach":  "orch logs -f JOB follows the output of its tasks",
	"build":   "orch deploy builds the images of a Compose file; for others, docker build, and then orch image push IMAGE",
	"compose": "orch deploy runs a Compose file, and orch rm -p PROJECT removes what it made",
	"cp":      "orch exec TASK cat FILE > FILE copies a file out of a task, and orch exec -i TASK sh -c 'cat > FILE' < FILE into it",
	"down":    "orch rm -p PROJECT removes what orch deploy made",
	"info":    "orch nodes lists the machines, and orch check says what is wrong",
	"kill":    "orch stop JOB stops the tasks of a job",
	"network": "orch needs no networks made: containers reach all services by name (orch services), and those on the same --network NAME by short names",
	"pull":    "nodes pull images themselves; orch update JOB --image IMAGE takes a new one",
	"push":    "orch image push IMAGE hands an image of this machine to the other nodes",
	"service": "a service is a job: orch run creates one, orch jobs lists them",
	"stack":   "orch deploy runs a stack file, orch projects lists what there is, and orch rm -p PROJECT removes it",
	"stats":   "orch nodes lists what is free on each machine; docker stats, on the machine, what its tasks use",
	"swarm":   "orch start makes a cluster, and orch join adds this machine to one",
	"up":      "orch deploy runs the Compose file of this directory",
}

// composeFlags says what orch deploy has in place of flags of docker compose up and docker stack deploy.
var composeFlags = map[string]string{
	"c":              "write the file without a flag: orch deploy FILE",
	"compose-file":   "write the file without a flag: orch deploy FILE",
	"force-recreate": "orch restart -p PROJECT restarts the tasks that run",
	"project-name":   "-p NAME names the project",
	"remove-orphans": "--prune removes the services that the file does not have any more",
	"scale":          "write scale or deploy.replicas into the file",
	"wait":           "leave it out: orch deploy waits unless -d is given",
}

// warnOfFlags says which flags of docker have been ignored.
func warnOfFlags(env *Env, spec *jobspec.Flags) {
	for _, line := range spec.Warnings() {
		fmt.Fprintf(env.Stderr, "warning: %s\n", output.Clean(line))
	}
}

// flagsAfterImage returns a warning if flags of orch run follow the image, where they are
// part of the command. It returns "" if the command begins with the name of a program,
// since the flags are probably meant for that.
func flagsAfterImage(run *cobra.Command, words []string) string {
	if len(words) < 2 || !strings.HasPrefix(words[1], "-") || run.ArgsLenAtDash() >= 0 {
		return ""
	}
	var late []string
	for _, word := range words[1:] {
		name, _, _ := strings.Cut(word, "=")
		var flag *pflag.Flag
		if long, ok := strings.CutPrefix(name, "--"); ok {
			flag = run.Flags().Lookup(long)
		} else if len(name) == 2 && name[0] == '-' {
			flag = run.Flags().ShorthandLookup(name[1:])
		}
		if flag != nil {
			late = append(late, name)
		}
	}
	if len(late) == 0 {
		return ""
	}
	return "warning: " + strings.Join(late, " and ") + " after the image is part of the command: write flags of orch run before " + output.Clean(words[0]) + "\n"
}
